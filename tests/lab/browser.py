# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A headless Chromium that is controlled through two pipes.

Source: the Chrome DevTools Protocol. With --remote-debugging-pipe, Chromium reads messages from file descriptor 3
and writes messages to file descriptor 4. Each message ends with a zero byte.
"""

from __future__ import annotations

import base64
import json
import os
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path
from types import TracebackType
from typing import Any

from .debian import install_programs
from .processes import LabError

NAMES = ("chromium", "chromium-browser", "google-chrome")


def chromium() -> str:
    """Return the command of Chromium. As root, install it from Debian if it is missing. Raises LabError."""
    path = next(filter(None, map(shutil.which, NAMES)), None)
    if path is None:
        install_programs({"chromium": "chromium"}, "The browser tests")
    return path or "chromium"


class Browser:
    """One page in one Chromium.

    Attributes:
        complaints: console messages, errors and network requests of the page.
    """

    def __init__(self) -> None:
        self.complaints: list[str] = []
        self._profile = tempfile.TemporaryDirectory(prefix="custodes-browser-", ignore_cleanup_errors=True)
        child_in, self._out = os.pipe()
        self._in, child_out = os.pipe()
        # Chromium expects the pipes at file descriptors 3 and 4.
        redirect_script = f'exec 3<&{child_in} 4>&{child_out}; exec "$@"'
        options = ["--headless=new", "--remote-debugging-pipe", "--no-sandbox", "--disable-gpu", "--no-first-run"]
        options += ["--disable-background-networking", "--disable-component-update", "--disable-quic", "--disable-sync"]
        command = ["bash", "-c", redirect_script, "bash", chromium(), *options, f"--user-data-dir={self._profile.name}"]
        self._process = subprocess.Popen(
            command,
            pass_fds=(child_in, child_out),
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        for pipe in (child_in, child_out):
            os.close(pipe)
        self._rest, self._number, self._session = b"", 0, None
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self._session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")

    def __enter__(self) -> Browser:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        # Chromium's child processes would otherwise write to the profile while it is being deleted.
        os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
        for pipe in (self._in, self._out):
            os.close(pipe)
        self._profile.cleanup()

    def call(self, method: str, **parameters: Any) -> dict[str, Any]:
        """Run a command of the protocol and return its result. Raises LabError."""
        self._number += 1
        message: dict[str, Any] = {"id": self._number, "method": method, "params": parameters}
        if self._session:
            message["sessionId"] = self._session
        os.write(self._out, json.dumps(message).encode() + b"\0")
        while True:
            response = self._read()
            if response.get("id") == self._number:
                if "error" in response:
                    raise LabError(f"Chromium failed to run {method}: {response['error']}")
                result: dict[str, Any] = response["result"]
                return result

    def open(
        self, file: Path, *, width: int = 1000, scheme: str = "light", media: str = "screen", query: str = ""
    ) -> None:
        """Open a file in a window of this width in pixels, with this preferred color scheme."""
        features = [{"name": "prefers-color-scheme", "value": scheme}]
        self.call("Emulation.setEmulatedMedia", media=media, features=features)
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=900, deviceScaleFactor=1, mobile=False)
        self.call("Page.navigate", url=file.as_uri() + query)
        while self._read().get("method") != "Page.loadEventFired":
            pass

    def value(self, script: str) -> Any:
        """Return the value of a JavaScript expression."""
        return self.call("Runtime.evaluate", expression=script, returnByValue=True)["result"].get("value")

    def screenshot(self, height: int | None = None) -> bytes:
        """Return a PNG of the whole page, or of the first `height` pixels."""
        width = self.value("innerWidth")
        clip = {"clip": {"x": 0, "y": 0, "width": width, "height": height, "scale": 1}} if height else {}
        return base64.b64decode(self.call("Page.captureScreenshot", captureBeyondViewport=True, **clip)["data"])

    def pdf(self) -> bytes:
        """Return the printed page as PDF."""
        return base64.b64decode(self.call("Page.printToPDF", printBackground=True)["data"])

    def _read(self) -> dict[str, Any]:
        while b"\0" not in self._rest:
            chunk = os.read(self._in, 1 << 20)
            if not chunk:
                raise LabError("Chromium has ended.")
            self._rest += chunk
        first, _zero, self._rest = self._rest.partition(b"\0")
        message: dict[str, Any] = json.loads(first)
        self._listen(message.get("method", ""), message.get("params", {}))
        return message

    def _listen(self, method: str, event: dict[str, Any]) -> None:
        if method in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled"):
            self.complaints.append(json.dumps(event)[:500])
        elif method == "Log.entryAdded" and event["entry"]["level"] == "error":
            self.complaints.append(event["entry"]["text"])
        elif method == "Network.requestWillBeSent" and not event["request"]["url"].startswith(("file:", "data:")):
            self.complaints.append(event["request"]["url"])
