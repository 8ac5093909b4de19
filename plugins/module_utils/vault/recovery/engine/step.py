# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a step and a procedure consist of. Each procedure has its own enumeration of steps."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple, TypeVar

from ....base.errors import CustodesError
from .context import Context
from .run import Failure, Operation, Question


class OnHosts(NamedTuple):
    """The part of a step that the playbook performs on hosts.

    Attributes:
        ask: returns the operations, and changes nothing. Without any, the step goes on at once. The hosts may
            work simultaneously, but no ``start`` begins before the operations ahead of it have ended on all hosts.
        intend: runs before `ask`, and writes the intent of the operations to the journal.
        task: the role's task file that performs the operations.
    """

    title: str
    ask: Callable[[Context], list[Operation]]
    intend: Callable[[Context], None] | None = None
    task: str = "on_hosts"


class Interview(NamedTuple):
    """Questions to the operator. `Settings.typed` gets the answers. A run asks no question twice."""

    ask: Callable[[Context], list[Question]]


@dataclass(frozen=True, eq=False)
class Work:
    """The definition of a step.

    Attributes:
        number: which of the seven steps of the playbook it belongs to, or 0 after a failure.
        perform: runs on the controller, when the need is met. `Context.answers` has the results of the hosts.
        title: what the operator sees during a step that can take long. Work on the hosts has its own title.
    """

    number: int
    perform: Callable[[Context], None] | None = None
    need: OnHosts | Interview | None = None
    title: str = ""


class BaseStep(Enum):
    """A step of a procedure. Its value is a `Work`."""

    def __init__(self, work: Work) -> None:
        self.number = work.number
        self.need = work.need
        self.title = work.need.title if isinstance(work.need, OnHosts) else work.title

    @property
    def code(self) -> str:
        """The name of the step in the journal and in a request."""
        return self.name.lower()

    def is_ahead(self, done: Collection[str]) -> bool:
        """Return whether a run has not passed this step, for an enumeration that lists its steps in their order.

        A run never goes back. It has passed a step that it did not need, even if it would need that step now.
        """
        order = list(type(self))
        remaining = order[order.index(self) :]
        return not any(step.code in done for step in remaining)

    def perform(self, context: Context) -> None:
        """Do the work on the controller. Raises CustodesError and OSError."""
        if self.value.perform:
            self.value.perform(context)


_Step = TypeVar("_Step", bound=BaseStep)


def skip_passed(steps: Iterable[_Step], done: Collection[str]) -> Iterator[_Step]:
    """Yield those of the steps that are ahead of a run."""
    return (step for step in steps if step.is_ahead(done))


class Procedure(NamedTuple):
    """A procedure, as the engine runs it.

    Attributes:
        steps: all steps that `decide` can return.
        decide: returns the next step, or None if the run is complete. It changes nothing.
        explain: describes the error of a step.
    """

    steps: tuple[BaseStep, ...]
    decide: Callable[[Context], BaseStep | None]
    explain: Callable[[Context, BaseStep, CustodesError], Failure]

    def find(self, code: str) -> BaseStep:
        """Return the step with this code."""
        return next(step for step in self.steps if step.code == code)
