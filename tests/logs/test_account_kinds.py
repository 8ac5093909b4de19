# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The account equals the writer's ledger for each kind of line, and a refill completes each backend.

The hosts, the playbooks, Fluent Bit and OpenSearch are real. Loki is **simulated**, with the behavior from its bug
reports. Each of five seeds from LAB_SEED draws batches of lines, and for each backend whether it gets a batch never,
once or twice.
"""

import json
import os
import random
import time
from collections import Counter
from datetime import UTC, datetime

import pytest
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary
from lab.processes import wait_for
from logs.account import judge
from logs.account.estate import BACKENDS, HOSTS, Estate
from logs.account.writer import WORD

SEED = int(os.environ.get("LAB_SEED", "136"))
SECOND = judge.SECOND
VARIABLES = {
    "fluent_bit_inputs": [
        {"type": "files", "path": "/srv/logs/shop/*.log"},
        {"type": "opentelemetry", "listen": "127.0.0.1"},
    ],
    "fluent_bit_snippet": {
        "parsers": [{"name": "app", "format": "json"}],
        "filters": [
            {"name": "parser", "match": "files", "key_name": "log", "parser": "app"}
            | {"reserve_data": True, "preserve_key": True}
        ],
    },
}

pytestmark = pytest.mark.skipif(not fluent_bit_binary(), reason=f"Fluent Bit is not installed. {WHERE_FROM}")


@pytest.fixture(scope="module")
def estate(tmp_path_factory):
    with Estate(tmp_path_factory.mktemp("kinds"), random.Random(SEED), is_as_reported=True) as created:  # noqa: S311
        created.start()
        finished = created.playbook("deploy_log_pipeline").run(**VARIABLES)
        assert finished.rc == 0, finished.output
        created.ledger = Counter()
        yield created


def write_file(estate, host, texts):
    with (estate.directory / host / "shop/app.log").open("a") as file:
        file.writelines(f"{text}\n" for text in texts)


def write_plain(estate, host, text, stamps):
    """Every second line has the same text."""
    write_file(estate, host, [f"{text} {number % 2 and number}" for number in range(len(stamps))])


def write_json(estate, host, text, stamps):
    times = (datetime.fromtimestamp(stamp / SECOND, UTC).isoformat() for stamp in stamps)
    write_file(estate, host, [json.dumps({"@timestamp": one, "text": text, "n": n}) for n, one in enumerate(times)])


def write_otlp(estate, host, text, stamps):
    """The lines differ only in an attribute."""
    records = [
        {"timeUnixNano": str(stamp), "body": {"stringValue": text}}
        | {"attributes": [{"key": "user.id", "value": {"intValue": number}}]}
        for number, stamp in enumerate(stamps)
    ]
    request = estate.directory / host / "shop/request.json"
    for start in range(0, len(records), 200):
        request.write_text(
            json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": records[start : start + 200]}]}]})
        )
        options = ("-fsS", "-H", "Content-Type: application/json", "--data-binary", "@/srv/logs/shop/request.json")
        estate.hosts.run(host, "curl", *options, "http://127.0.0.1:4318/v1/logs")


def count_local(estate, host):
    script = f"zcat -f /var/lib/fluent-bit/local/* | grep -c {WORD} || true"
    return int(estate.hosts.run(host, "sh", "-c", script))


def send(estate, host, write, text, stamps, copies):
    """Write a batch, and let each backend get it as often as `copies` says."""
    for backend in BACKENDS:
        estate.gates[backend].copies = copies[backend]
    write(estate, host, text, stamps)
    estate.ledger[host] += len(stamps)
    wait_for("the local copy has the batch", lambda: count_local(estate, host) == estate.ledger[host], 60)
    estate.wait_for_empty_queues()
    for backend in BACKENDS:
        estate.gates[backend].copies = 1


def count_stored(estate, host):
    entries = {(stamp, text) for stamp, text, _labels in judge.read_loki_entries(estate.loki.url, host) if WORD in text}
    estate.index.count()
    documents = [one for one in estate.index.documents() if f"{WORD}{host}" in one["log"]]
    return [len(entries), len(documents)]


def account(estate, since, **variables):
    # The period ends with the second in which the run starts.
    second = int(time.time())
    wait_for("the next second has begun", lambda: time.time() > second + 1)
    return estate.prove(log_pipeline_since=since, **VARIABLES, **variables)


@pytest.mark.parametrize("seed", range(SEED, SEED + 5))
def test_the_account_equals_the_ledger_and_a_refill_completes_each_backend(estate, seed):
    draw, lost, written = random.Random(seed), Counter(), Counter()  # noqa: S311
    start = int(time.time()) + 1
    wait_for("the period has begun", lambda: time.time() > start + 1)
    for number, host in enumerate(HOSTS * 2):
        length, count = draw.choice([(20, 100), (20, 100), (900, 300), (3400, 1300)])
        write = draw.choice([write_plain, write_otlp, write_json if length < 1000 else write_plain])
        precision, first = draw.choice([1000, 10**6, SECOND]), time.time_ns() - SECOND
        stamps = [(first + line * 10**5) // precision * precision for line in range(count)]
        copies = {backend: draw.choice([0, 1, 2]) for backend in BACKENDS}
        copies[BACKENDS[seed % 2]] *= number > 0
        send(estate, host, write, f"{WORD}{host}.{seed}.{number} " + "x" * length, stamps, copies)
        written[host] += count
        lost.update({(host, backend): count for backend in BACKENDS if not copies[backend]})
    since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(start))
    finished = account(estate, since, log_pipeline_refill="true")
    printed = {key: one[:4] for key, one in judge.parse_accounts(finished.output)[1].items()}
    keys = [(host, backend) for host in HOSTS for backend in BACKENDS]
    assert printed == {key: (written[key[0]], written[key[0]] - lost[key], 0, lost[key]) for key in keys}, (
        finished.output
    )
    assert finished.rc == 0, finished.output
    assert {host: count_stored(estate, host) for host in HOSTS} == {host: [estate.ledger[host]] * 2 for host in HOSTS}


def test_old_lines_that_loki_hides_after_a_refill_are_not_missing(estate):
    first = time.time_ns() - 4 * 3600 * SECOND
    stamps = [first + line for line in range(50)]
    send(estate, HOSTS[0], write_otlp, f"{WORD}old", stamps, {"primary": 0, "secondary": 1})
    finished = account(estate, "5h", log_pipeline_refill="true")
    assert finished.rc != 0
    assert "primary has accepted 50 old lines, but does not show them yet" in finished.flat_output, finished.output
