"""Python evaluates annotations when a tool asks for a signature, as `mock.create_autospec` does."""

import inspect

import conclave


def test_every_public_function_has_a_signature() -> None:
    exports = [getattr(conclave, name) for name in conclave.__all__]
    members = [member for each in exports if inspect.isclass(each) for _, member in inspect.getmembers(each)]
    signatures = {each.__qualname__: inspect.signature(each) for each in exports + members if inspect.isfunction(each)}
    assert signatures["Client.room"].parameters["lasting"].annotation is bool
