"""Runs Kubernetes' own end-to-end tests in an offline lab. README.md says what it needs."""

import argparse
import re
from concurrent.futures import ThreadPoolExecutor, as_completed

from tests.jobs.record import Record, state_of
from tests.upstream import selection, source, suite
from tests.upstream.suite import Outcome

ROOT = source.HERE.parents[1]


def parse_arguments():
    parser = argparse.ArgumentParser(prog="./dev test-upstream", description=__doc__)
    parser.add_argument("focus", nargs="?", default="", type=re.compile, help="only tests whose names match this")
    parser.add_argument("--further", action="store_true", help="the tests of selection.toml, not the conformance tests")
    parser.add_argument("--resume", action="store_true", help="leave out the tests that passed with the same code")
    parser.add_argument("--parallel", type=int, default=10, metavar="N", help="tests at a time (10)")
    return parser.parse_args()


def run_tests(lab, names, parallel):
    """Yield the results as they come."""
    for is_serial in (False, True):
        pool = ThreadPoolExecutor(1 if is_serial else parallel)
        try:
            chosen = [name for name in names if selection.is_serial(name) == is_serial]
            for done in as_completed([pool.submit(suite.run_test, lab, name) for name in chosen]):
                yield done.result()
        finally:
            pool.shutdown(cancel_futures=True)


def report(outcomes):
    """Print the totals, and return the exit status: 0 only if exactly the known failures did not pass."""
    passed = {name for name, outcome in outcomes.items() if outcome == Outcome.PASSED}
    unexpected = [name for name in outcomes if (name in passed) == bool(selection.known_cause(name))]
    print(f"\n{len(passed)} of {len(outcomes)} tests of Kubernetes {source.VERSION} passed")
    for name in sorted(outcomes.keys() - passed - set(unexpected)):
        print(f"known failure: {name}\n    {selection.known_cause(name)}")
    for name in unexpected:
        print(f"error: unexpectedly {outcomes[name]}: {name}\n    {suite.log_of(name)}")
    return int(bool(unexpected))


def main():
    arguments = parse_arguments()
    print("building the suite and its images; the first time takes some minutes", flush=True)
    source.build()
    names = list(filter(arguments.focus.search, selection.further() if arguments.further else selection.conformance()))
    if not names:
        raise SystemExit(f"error: no test matches {arguments.focus.pattern!r}")
    record = Record(ROOT, state_of(ROOT), "further" if arguments.further else "upstream")
    is_whole = not arguments.focus.pattern
    if is_whole:
        record.begin(resume=arguments.resume)
    passed = record.passed() if arguments.resume else set()
    with suite.running_lab() as lab:
        for result in run_tests(lab, [name for name in names if name not in passed], arguments.parallel):
            print(
                f"{result.outcome:7} {result.duration_s:4.0f} s  {suite.log_of(result.name).stem}  {result.name}",
                flush=True,
            )
            record.add(result.name, result.outcome)
    outcomes = record.outcomes()
    status = report({name: outcomes[name] for name in names})
    if is_whole:
        record.end(status)
    return status


if __name__ == "__main__":
    raise SystemExit(main())
