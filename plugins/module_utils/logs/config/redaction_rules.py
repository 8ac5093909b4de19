# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The Lua code of the built-in redaction rules, for the decisions that a pattern cannot make.

``functions.RULE(text, lower, label, record, key)`` returns the text with the label in place of each secret.
``is_harmless.RULE(value, text, first)`` exempts a match of the rule's patterns.

Each search must take linear time. Except in key_value, a span must not end the JSON string in which it begins.

To spare ordinary text, the rules miss a value that reads like English words. That includes up to 5 in a million random
tokens of 24 letters and digits, 5 in 10,000 of 24 lowercase letters and digits, and 1 in 6,000 IDs of AWS keys. A URL's
password remains if it begins like a port, or if it has a slash and also looks like a path or has a colon. A token in
place of a URL's user remains if it has fewer than 24 characters, or if a colon follows it. The short last line of a
private key remains if another line interrupts the key before it, or if it looks like a word.
"""

from __future__ import annotations

_SHARED = r"""
local find, sub, match = string.find, string.sub, string.match

-- Every version of Vault and OpenBao writes these fields, through a file, the journal or a container's output.
local function is_audit_entry(text)
  return find(text, '"request":{', 1, true) and find(text, '"type":"re[qs]')
end

-- A span can begin inside a JSON escape, as with the r of \r. The rest of that escape would make the JSON invalid.
local function find_escape_start(text, first, limit)
  local start = first - #(match(sub(text, math.max(limit, first - 5), first - 1), "\\(u%x?%x?%x?)$") or "")
  while start > limit and text:byte(start - 1) == 92 do start = start - 1 end
  return start
end

-- Replace each span that search(text, position) returns: its first position, the position after it, and its quotes.
local function replace(text, label, search)
  local first, after, quote = search(text, 1)
  if not first then return text end
  local parts, position = {}, 1
  while first do
    first = find_escape_start(text, first, position)
    parts[#parts + 1] = sub(text, position, first - 1) .. (quote or "") .. label .. (quote or "")
    position = after
    first, after, quote = search(text, after)
  end
  return table.concat(parts) .. sub(text, position)
end

local function search_pattern(pattern)
  return function(text, position)
    while true do
      local _, last, first, after = find(text, pattern, position)
      if not last or after > first then return first, after end
      position = last + 1
    end
  end
end

local function count(text, class)
  return select(2, text:gsub(class, ""))
end

-- The score grows with the letters that are frequent in English, and falls with the other letters and with digits.
local function score_words(text)
  if find(text, string.rep("[b-df-hj-np-tv-xz]", 5)) or find(text, string.rep("%l", 21)) then return 0 end
  return 3 * count(text, "[acdehilmnoprstu]") - count(text, "%l") - 2 * count(text, "%u") - 6 * count(text, "%d")
end

-- This is true for 3 in a million random tokens of 24 letters and digits. Words before a token must not outweigh it.
local function is_words(text)
  for part in text:gmatch("%w+") do
    if #part >= 16 and score_words(part) < 16 then return false end
  end
  return score_words(text) >= 16
end

local functions, is_harmless = {}, {}
"""

_TOKENS = r"""
-- Minified JavaScript has objects with the names r and s. Names of hosts and files rarely have a capital letter.
function is_harmless.vault_token(value, text, first)
  if not find(value, "^[rs]%.") then return false end
  local is_stack_frame = sub(text, math.max(1, first - 3), first - 1) == "at " and find(text, "^ ?%(", first + #value)
  return is_stack_frame or not find(value, "%u") or is_words(sub(value, 3))
end

-- A key's ID has only one case, so it needs a higher score. Of 6,000 random IDs, one reaches it.
function is_harmless.aws_key(value)
  if #value == 20 then return score_words(sub(value, 5):lower()) >= 26 end
  return is_words(value)
end

-- Many words contain the other beginnings, as "framework" does. They count only before a payload that is JSON too.
function is_harmless.jwt(value)
  return is_words(value) or not (find(value, "^eyJ") or find(value, "%.e[wy][JAok0][%w_-]*%."))
end
"""

_AUTHORIZATION = r"""
-- A scheme with the value "word" also begins sentences, as in "authorization: token expired".
local SCHEMES = {
  basic = "word", digest = "word", key = "word", negotiate = "word", oauth = "word", token = "word",
  apikey = "name", ["api-key"] = "name", ["aws4-hmac-sha256"] = "name", bearer = "name", dpop = "name",
  geniekey = "name", ntlm = "name", sharedkey = "name", splunk = "name", ssws = "name"
}

function is_harmless.authorization(value)
  return SCHEMES[value:lower()] or is_words(value)
end

-- Between a header's name and its value, Go writes []string{, Python writes b', and a list of pairs has "value".
-- nginx escapes each quote, and a color can end after the name.
local NOTATIONS = {
  "^\27%[[%d;]*m()", "^x22[:, ]*\\x22()", "^%]string{()", "^values?()[\\\"'=:]", "^b()['\"]"
}

local function skip_notation(lower, position)
  local punctuation = "^[%s\\\"'=:>,%[]*()"
  position = match(lower, punctuation, position)
  for _, word in ipairs(NOTATIONS) do
    position = match(lower, punctuation, match(lower, word, position) or position)
  end
  return position
end

-- Return the position after a list such as a="b", c=d. A quote before a comma, colon or bracket ends a JSON string.
local function skip_parameters(text, position)
  local after = position
  while position do
    local value = match(text, "^[%w_]+=()", position)
    if not value then break end
    local _, last = find(text, '^(\\*)"[^%s"\\,:}%]][^"\\]*%1"', value)
    last = last or select(2, find(text, '^(\\*)"%1"', value)) or select(2, find(text, "^[^%s,=\\\"']+=*", value))
    if not last then break end
    after = last + 1
    position = match(text, "^, *()", after)
  end
  return after
end

local function is_sentence(text, first, after, is_header, scheme)
  local value = sub(text, first, after - 1)
  local is_short_word = #value < 16 and find(value, "^%l+%p?$")
  if find(value, "^<%l+>$") then return true end
  if find(value, "=", 1, true) or not (is_short_word or is_words(value)) then return false end
  return not is_header or SCHEMES[scheme] == "word" or find(text, "^ %l+%f[^%w_=]", after)
end

local function search_header(text, lower, position)
  while true do
    local _, last = find(lower, "authorization", position, true)
    if not last then return end
    position = last + 1
    local start = skip_notation(lower, position)
    local scheme = start > position and match(sub(lower, start, start + 16), "^([%w-]+) ")
    local first, after
    if SCHEMES[scheme] then first, after = match(text, "^ +()[^%s\\\"']+()", start + #scheme) end
    if first then
      after = math.max(after, skip_parameters(text, first))
      local is_header = find(sub(text, position, start - 1), "[=:\"']")
      if not is_sentence(text, first, after, is_header, scheme) then return first, after end
      position = math.max(position, after - #"authorization:")
    end
  end
end

function functions.authorization(text, lower, label, record, key)
  if key and sub(key, -13) == "authorization" then return label end
  if not find(lower, "authorization", 1, true) then return text end
  return replace(text, label, function(_, position) return search_header(text, lower, position) end)
end
"""

_URLS = r"""
-- The text after the colon is a port, or the colon is part of an IPv6 address or of a drive's name.
local function is_address(user, rest)
  local is_port = find(rest, "^%d%d%d?%d?%d?[/?#,;|&'\\)>%]]")
  return is_port or find(user, "^%[%x*$") and find(rest, "^[%x:.]*%]") or find(user, "^%a$") and find(rest, "^[/\\]")
end

-- A password can contain an at sign, so it ends at the last one before the path. It can also contain a slash.
local function search_url(text, position)
  while true do
    local _, last, user, first, rest = find(text, ":\\?/\\?/([^%s:/\"?#,]*):()([^%s/\"]*)", position)
    if not last then return end
    local password = match(rest, "^(.+)@")
    if not password then
      password = match(text, "^([^%s\":@{<]+)@", first)
      local is_path = password and (not find(password, "[%u%d]") or is_words(password))
      if is_path then password = nil end
    end
    if password and not is_address(user, password) and not find(text, "^@sha256:", first + #password) then
      return first, first + #password
    end
    position = last
  end
end

-- Git takes a token in place of the user's name.
local function search_token_as_user(text, position)
  while true do
    local _, last, first, user = find(text, "https?:\\?/\\?/()([%w_-]+)@", position)
    if not last then return end
    if #user >= 24 and not is_words(user) then return first, last end
    position = last
  end
end

-- Go's MySQL driver takes user:password@tcp(host)/database.
local function search_go_dsn(text, position)
  while true do
    local _, last, first, rest = find(text, "[%w_]:()([^%s\"]*)", position)
    if not last then return end
    local password = match(rest, "^(.+)@tcp6?%(") or match(rest, "^(.+)@unix%(")
    if password and not find(password, "^\\?/\\?/") then return first, first + #password end
    position = last + 1
  end
end

local search_oracle = search_pattern("jdbc:oracle:%w+:[%w_#]+/()[^%s\":@]+()@")
local PARAMETERS = {";password=()[^%s;\\\"]+()"}
for _, name in ipairs({"password", "passwd", "pwd"}) do
  -- Go's JSON escapes the ampersand.
  for _, start in ipairs({"[?&]", "\\u0026"}) do
    PARAMETERS[#PARAMETERS + 1] = start .. name .. "=()[^%s&\\\"]+()"
  end
end
local ODBC_PARAMETERS = {"pwd=(){[^{}\\\"]*}()", "pwd=()[^%s;\\\"]+()", "password=()[^%s;\\\"]+()"}
local LIBPQ_PARAMETERS = {"password=()'[^'\\\"]*'()", "%f[^%s%z\"'`]password=()[^%s\\\"]+()"}

local function replace_parameters(text, label, patterns)
  for _, pattern in ipairs(patterns) do
    local search, lower = search_pattern(pattern), text:lower()
    text = replace(text, label, function(_, position) return search(lower, position) end)
  end
  return text
end

local function contains_any(text, parts)
  for _, part in ipairs(parts) do
    if find(text, part, 1, true) then return true end
  end
end

function functions.url_password(text, lower, label)
  if find(text, "@", 1, true) then
    for _, search in ipairs({search_url, search_token_as_user, search_oracle}) do
      text = replace(text, label, search)
    end
    if find(text, "@tcp", 1, true) or find(text, "@unix(", 1, true) then text = replace(text, label, search_go_dsn) end
  end
  if not contains_any(lower, {"password=", "wd="}) then return text end
  text = replace_parameters(text, label, PARAMETERS)
  -- Only its other parameters tell a DSN from a sentence, or from the variable PWD of a shell.
  if contains_any(lower, {"data source=", "user id=", "driver={"}) or find(lower, "uid=%a[^%s;=]*;")
    or find(lower, "server=[^%s;=]+;") then
    return replace_parameters(text, label, ODBC_PARAMETERS)
  end
  local is_libpq = contains_any(lower, {"dbname=", " sslmode=", " host="})
  return is_libpq and replace_parameters(text, label, LIBPQ_PARAMETERS) or text
end
"""

_KEY_VALUE = r"""
local function skip_colors(text, position)
  while true do
    local after = match(text, "^\27%[[%d;]*m()", position) or match(text, "^\\+u001[bB]%[[%d;]*m()", position)
    if not after then return position end
    position = after
  end
end

local function find_value(text, position)
  position = skip_colors(text, position)
  local key_quote, first = match(text, "^([\\\"']*)[ \t]*[=:]>?[ \t]*()", position)
  if not first then return end
  first = skip_colors(text, first)
  local list, escapes, quote, inside = match(text, "^(%[?)%s*(\\*)([\"'])()", first)
  if quote then
    -- In escaped JSON, the closing quote has as many backslashes as the opening quote, plus escaped backslashes.
    local after = inside
    while true do
      local closing = find(text, quote, after, true)
      if not closing then return inside, #text + 1 end
      local count = 0
      while closing - count > after and text:byte(closing - count - 1) == 92 do count = count + 1 end
      after = closing + 1
      if count % (2 * #escapes + 2) == #escapes then
        -- The span includes the other strings of a list.
        after = list ~= "" and match(text, "^%s*,%s*\\*" .. quote .. "()", after)
        if not after then return inside, closing - #escapes end
      end
    end
  end
  -- In JSON, a value without quotes is a number, a constant or a structure.
  if key_quote ~= "" and sub(text, position + #key_quote, position + #key_quote) == ":" then
    return first, match(text, "^[%d.]*()", first), key_quote
  end
  local after = first
  repeat
    after = match(text, "^[&\"]?[^%s&\"]*()", after)
  -- The value ends at a space, at the next query parameter, or with the JSON string around it.
  until not find(text, "^[&\"]", after) or find(text, "^&[%w_.-]+=", after) or find(text, "^\"[,}%]]", after)
  return first, after
end

-- The review of a lost window needs Vault's HMACs. A token that is already replaced shows that a device has log_raw.
local function is_replaced(value)
  return value == "[REDACTED:vault_token]" or #value == 76 and find(value, "^hmac%-sha256:%x+$")
end

function functions.key_value(text, lower, label, record, key)
  for _, name in ipairs(NAMES) do
    if key and sub(key, -#name) == name then return label end
    if find(lower, name, 1, true) then
      text = replace(text, label, function(_, position)
        while true do
          local _, last = find(lower, name, position, true)
          if not last then return end
          local first, after, quote = find_value(text, last + 1)
          local has_value = first and after > first
          if has_value and not is_replaced(sub(text, first, math.min(after - 1, first + 76))) then
            return first, after, quote
          end
          position = last + 1
        end
      end)
      lower = text:lower()
    end
  end
  return text
end
"""

_PRIVATE_KEY = r"""
local KEY_HEADER = "%-%-%-%-%-BEGIN [%u%d ]*PRIVATE KEY[%u ]?%u?%u?%u?%u?%u?%-%-%-%-%-"
local BASE64 = "()([%w+/]+=*)()"

-- A hexadecimal digest has no capital letter, and a path consists of words.
local function is_key_data(run, min_length)
  return #run >= min_length and find(run, "%u") and not is_words(run)
end

-- A sentence can mention the header. In a key, data follows directly, or as a full line after a prefix or a comment.
local function begins_with_key_data(text)
  for first, run in text:gmatch(BASE64) do
    if is_key_data(run, first <= 12 and 16 or 48) then return true end
  end
end

local function search_key(text, position)
  while true do
    local _, last = find(text, KEY_HEADER, position)
    if not last then return end
    local following = sub(text, last + 1, last + 400)
    following = sub(following, 1, find(following, "-----", 1, true))
    if begins_with_key_data(following) then return last + 1, find(text, "-----END ", last, true) or #text + 1 end
    position = last + 1
  end
end

-- In an audit entry, a key ends with its JSON string at the latest.
local function search_key_in_entry(text, position)
  while true do
    local _, last = find(text, KEY_HEADER, position)
    if not last then return end
    local after = last
    repeat after = find(text, '["-]', after + 1) or #text + 1
    until text:byte(after) ~= 45 or find(text, "^%-%-%-%-%-END ", after)
    after = find_escape_start(text, after, last + 1)
    if after > last + 1 then return last + 1, after end
    position = after
  end
end

local function get_neighbors(text, first, after)
  return sub(text, first - 1, first - 1) .. "|" .. sub(text, after, after)
end

-- The last line of a key can be short. It has the same neighbors as the line before, and about the same column.
local function replace_last_line(text, label, previous)
  local best_first, best_after, best_distance = nil, nil, math.huge
  for first, run, after in text:gmatch(BASE64) do
    local distance = math.abs(first - previous.column)
    if distance < best_distance and get_neighbors(text, first, after) == previous.neighbors then
      best_first, best_after, best_distance = first, after, distance
    end
  end
  if not best_first then return text end
  local run = sub(text, best_first, best_after - 1)
  if find(run, "^%u?%l+$") or is_words(run) then return text end
  return sub(text, 1, find_escape_start(text, best_first, 1) - 1) .. label .. sub(text, best_after)
end

-- Other lines can come between the lines of a key, so the state waits for a number of lines without key data.
local function continue_key(text, label, state)
  local previous = state.previous
  state.previous, state.lines_left = nil, state.lines_left - 1
  text = replace(text, label, function(_, position)
    while true do
      local first, run, after = match(text, BASE64, position)
      if not first then return end
      if is_key_data(run, 48) then
        state.previous, state.lines_left = {column = first, neighbors = get_neighbors(text, first, after)}, 200
        return first, after
      end
      position = after
    end
  end)
  if find(text, "-----END ", 1, true) or find(text, "-----BEGIN ", 1, true) then
    state.lines_left = 0
  elseif previous and not state.previous then
    return replace_last_line(text, label, previous)
  end
  return text
end

local function ends_inside_key(text)
  local after = select(2, find(text, "^.*" .. KEY_HEADER))
  return after and not find(text, "-----END ", after, true)
end

-- A key in a file arrives as one record per line. Remember the sources whose key has begun.
local open_keys, open_count = {}, 0

function functions.private_key(text, lower, label, record, key)
  local has_header = find(text, "PRIVATE KEY", 1, true)
  if not has_header and open_count == 0 then return text end
  if is_audit_entry(text) then return replace(text, label, search_key_in_entry) end
  local source = tostring(record.file or record.PID or record.source)
  local state = (key == "log" or key == "message") and open_keys[source]
  local begins_key = has_header and ends_inside_key(text)
  if has_header then text = replace(text, label, search_key) end
  if state then
    text = continue_key(text, label, state)
    if state.lines_left == 0 then open_keys[source], open_count = nil, open_count - 1 end
  end
  if begins_key then
    if open_count >= 1000 then open_keys, open_count = {}, 0 end
    open_count = open_count + (open_keys[source] and 0 or 1)
    open_keys[source] = {lines_left = 10}
  end
  return text
end
"""

CODE: str = _SHARED + _TOKENS + _AUTHORIZATION + _URLS + _KEY_VALUE + _PRIVATE_KEY
