"""Functions and tasks whose code runs later than their call."""

import asyncio
import contextlib
import functools
import inspect
import itertools
import time
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextvars import Context
from types import SimpleNamespace
from typing import Any

import pytest
from nodes import PATIENCE

from conclave import AsyncRoom, BlockingRoom, ConclaveError, ConclaveRoom, LockLost


def hidden(function: Callable[..., Any]) -> Callable[..., Any]:
    return functools.wraps(function)(lambda *args: function(*args))


def nameless(function: Callable[..., Any]) -> Callable[..., Any]:
    return lambda *args: function(*args)


def by_default(function: Callable[..., Any]) -> Callable[..., Any]:
    return lambda *args, inner=function: inner(*args)


class Counted:
    def __init__(self, function: Callable[..., Any]) -> None:
        self.function, self.itself = function, self

    def __call__(self, *args: object) -> Any:
        return self.function(*args)


def stacked(function: Callable[..., Any]) -> Callable[..., Any]:
    return hidden(functools.partial(nameless(Counted(function).__call__)))


WRAPPERS = [hidden, nameless, by_default, Counted, stacked]


def plain(function: Callable[..., Any]) -> Callable[..., Any]:
    return function


async def coroutine(*_: object) -> None:
    pytest.fail("it has run")


async def async_generator(*_: object) -> AsyncIterator[None]:
    yield


def generator_of(given: object) -> Iterator[object]:
    yield given


def generator(*_: object) -> Iterator[None]:
    yield


@pytest.mark.parametrize("wrap", [plain, functools.partial])
def test_a_decorated_generator_runs_under_the_lock(backend: BlockingRoom, wrap: Any) -> None:
    def echo() -> Generator[object, object, str]:
        yield (yield len(backend.lock_holders("job")))
        return "done"

    decorated = backend.fenced("job")(wrap(echo))
    assert inspect.isgeneratorfunction(decorated)
    steps = decorated()
    assert backend.lock_holders("job") == []
    assert [next(steps), steps.send("hi"), len(backend.lock_holders("job"))] == [1, "hi", 1]
    with pytest.raises(StopIteration, match="done"):
        next(steps)
    abandoned = decorated()
    assert next(abandoned) == 1
    abandoned.close()
    assert backend.lock_holders("job") == []


def test_a_decorated_context_manager_holds_the_lock_for_its_block(backend: BlockingRoom) -> None:
    with backend.fenced("job")(contextlib.contextmanager(generator))():
        assert len(backend.lock_holders("job")) == 1
    assert backend.lock_holders("job") == []


async def test_a_decorated_async_context_manager_holds_the_lock_for_its_block(http: AsyncRoom) -> None:
    async with http.fenced("job")(contextlib.asynccontextmanager(async_generator))():
        assert len(await http.lock_holders("job")) == 1
    assert await http.lock_holders("job") == []


@pytest.mark.parametrize("function", [coroutine, async_generator, functools.partial(coroutine)])
def test_the_blocking_decorator_refuses_an_async_function(backend: BlockingRoom, function: Any) -> None:
    with pytest.raises(ConclaveError, match="use AsyncClient"):
        backend.fenced("job")(function)


@pytest.mark.parametrize(
    "function",
    [
        hidden(coroutine),
        lambda: coroutine(),
        hidden(async_generator),
        nameless(async_generator),
        contextlib.asynccontextmanager(async_generator),
    ],
)
def test_a_hidden_async_function_is_refused_at_its_call(backend: BlockingRoom, function: Any) -> None:
    decorated = backend.fenced("job")(function)
    with pytest.raises(ConclaveError, match="use AsyncClient"):
        decorated()
    assert backend.lock_holders("job") == []


def test_a_wrapper_may_run_its_async_function(backend: BlockingRoom) -> None:
    async def holders() -> int:
        return len(backend.lock_holders("job"))

    assert backend.fenced("job")(functools.wraps(holders)(lambda: asyncio.run(holders())))() == 1


async def test_a_decorated_function_may_return_a_task_or_an_iterator(backend: BlockingRoom) -> None:
    for result in (asyncio.create_task(asyncio.sleep(0)), (n for n in range(2))):
        assert backend.fenced("job")(plain)(result) is result
    await asyncio.sleep(0)


@pytest.mark.parametrize(
    "function",
    [
        *(wrap(generator) for wrap in WRAPPERS),
        nameless(contextlib.contextmanager(generator)),
        lambda: (str(n) for n in generator()),
        lambda: SimpleNamespace(body_iterator=generator()),
    ],
)
def test_a_function_that_returns_a_generator_is_refused(backend: BlockingRoom, function: Any) -> None:
    with pytest.raises(ConclaveError, match="'generator' would run without the lock"):
        backend.fenced("job")(function)()
    assert backend.lock_holders("job") == []


async def test_the_async_decorator_holds_the_lock_for_functions_and_generators(http: AsyncRoom) -> None:
    @http.fenced("job")
    async def holders() -> int:
        return len(await http.lock_holders("job"))

    @http.fenced("job")
    async def echo() -> AsyncGenerator[object, object]:
        try:
            yield (yield len(await http.lock_holders("job")))
        except KeyError:
            yield "caught"
        finally:
            at_the_end.append(len(await http.lock_holders("job")))

    at_the_end: list[int] = []
    assert [await holders(), await holders(), [item async for item in echo()]] == [1, 1, [1, None]]
    steps = echo()
    assert [await anext(steps), await steps.asend("hi"), await steps.athrow(KeyError())] == [1, "hi", "caught"]
    await steps.aclose()
    assert (at_the_end, await http.lock_holders("job")) == ([1, 1], [])
    with pytest.raises(ConclaveError, match="use Client"):
        http.fenced("job")(generator)


@pytest.mark.parametrize(
    "function",
    [
        generator,
        async_generator,
        hidden(generator),
        nameless(generator_of),
        contextlib.contextmanager(generator),
        lambda given: generator_of(given),
    ],
)
async def test_a_generator_cannot_change_the_state(
    backend: BlockingRoom, http: AsyncRoom, room: ConclaveRoom, function: Any
) -> None:
    with pytest.raises(ConclaveError, match="must not be a generator"):
        backend.transact(function)
    for store in (http, room):
        with pytest.raises(ConclaveError, match="must not be a generator"):
            await store.transact(function)
        with pytest.raises(ConclaveError, match="must not be a generator"):
            await store.mutate("list", function, [])
    assert list(backend.transact(lambda _: (n for n in range(2)))) == [0, 1]


async def fence_of(room: Any, wait: float | None = None) -> int:
    async with room.fenced("order", wait=wait) as held:
        await held.set("order", held.fence)
        return int(held.fence)


@pytest.mark.parametrize("around", [False, True])
async def test_a_task_of_a_block_waits_for_its_turn(
    http: AsyncRoom, caplog: pytest.LogCaptureFixture, around: bool
) -> None:
    async with http.fenced("other") if around else contextlib.nullcontext():
        async with http.fenced("order") as held:
            queued = asyncio.create_task(fence_of(http))
            with pytest.raises(ConclaveError, match="lock_timeout"):
                await asyncio.create_task(fence_of(http, wait=0.05))
            await held.set("order", held.fence)
            assert not queued.done()
        assert await queued > held.fence
    assert caplog.text.count("must not await it") == 1


async def test_a_block_that_waits_for_its_own_lock_is_refused(http: AsyncRoom) -> None:
    async def later() -> int:
        await entered.wait()
        return await fence_of(http)

    entered = asyncio.Event()
    older = asyncio.create_task(later())
    async with http.fenced("order") as held:
        entered.set()
        for nested in (
            lambda: older,
            lambda: fence_of(http),
            lambda: asyncio.gather(fence_of(http)),
            lambda: asyncio.create_task(fence_of(held, PATIENCE)),
            lambda: asyncio.to_thread(asyncio.run, fence_of(http, PATIENCE)),
        ):
            with pytest.raises(ConclaveError, match="not reentrant"):
                await nested()


def test_a_decorated_generator_stops_when_its_lock_is_lost(backend: BlockingRoom) -> None:
    @backend.fenced("job", ttl=2)
    def endless() -> Iterator[None]:
        try:
            while True:
                yield
        finally:
            closed.append(True)

    closed: list[bool] = []
    steps = endless()
    next(steps)
    backend.break_lock("job")
    time.sleep(2.1)  # longer than the lease
    with pytest.raises(LockLost):
        next(steps)
    assert closed == [True]


async def test_a_loss_between_two_steps_does_not_cancel_the_consumer(http: AsyncRoom) -> None:
    @http.fenced("job", ttl=2)
    async def endless() -> AsyncIterator[None]:
        while True:
            yield

    async def consume() -> None:
        async for _ in endless():
            await http.break_lock("job")
            await asyncio.sleep(2.1)  # longer than the lease

    with pytest.raises(LockLost):
        await consume()


async def test_a_loss_stops_a_step_in_another_task_than_the_first(http: AsyncRoom) -> None:
    @http.fenced("job", ttl=2)
    async def stuck() -> AsyncIterator[None]:
        yield
        await http.break_lock("job")
        await asyncio.sleep(PATIENCE)
        pytest.fail("it was not stopped")

    steps = stuck()
    await asyncio.ensure_future(anext(steps))
    with pytest.raises(LockLost):
        await anext(steps)


@pytest.mark.parametrize("stacked", [False, True])
async def test_a_loss_stops_the_block_of_a_context_manager_around_a_decorated_generator(
    http: AsyncRoom, stacked: bool
) -> None:
    outer: Any = http.fenced("other") if stacked else plain

    async def work() -> None:
        async with contextlib.asynccontextmanager(outer(http.fenced("job", ttl=2)(async_generator)))():
            await http.break_lock("job")
            await asyncio.sleep(PATIENCE)
            pytest.fail("it was not stopped")

    with pytest.raises(LockLost):
        await work()


def test_a_decorated_context_manager_can_decorate_a_function(backend: BlockingRoom) -> None:
    @backend.fenced("job")(contextlib.contextmanager(generator))()
    def holders() -> int:
        return len(backend.lock_holders("job"))

    assert [holders(), holders(), backend.lock_holders("job")] == [1, 1, []]


def test_a_transaction_may_return_the_generator_of_a_helper(backend: BlockingRoom) -> None:
    assert list(backend.transact(lambda _: generator_of(1))) == [1]


def primed(steps: Iterator[None]) -> Iterator[None]:
    next(steps)
    return steps


@pytest.mark.parametrize("change", [primed, enumerate, lambda steps: itertools.islice(steps, 1)])
def test_a_wrapper_that_may_have_started_its_generator_is_refused(backend: BlockingRoom, change: Any) -> None:
    wrapper = functools.wraps(generator)(lambda: change(generator()))
    with pytest.raises(ConclaveError, match="would run without the lock"):
        backend.fenced("job")(wrapper)()
    assert backend.lock_holders("job") == []


async def test_async_code_that_would_run_after_the_lock_is_refused(backend: BlockingRoom, http: AsyncRoom) -> None:
    async def work() -> None:
        pass

    async def returns(result: object) -> object:
        return result

    with pytest.raises(ConclaveError, match="'work' would run without the lock"):
        backend.fenced("job")(functools.wraps(work)(lambda: asyncio.ensure_future(work())))()
    for later in (work(), async_generator()):
        with pytest.raises(ConclaveError, match="would run without the lock"):
            await http.fenced("job")(returns)(later)


async def test_an_open_generator_is_named_when_its_consumer_asks_for_the_lock(
    backend: BlockingRoom, http: AsyncRoom
) -> None:
    with contextlib.closing(backend.fenced("job")(generator)()) as steps:
        next(steps)
        with pytest.raises(ConclaveError, match="open generator"), backend.fenced("job"):
            pass
    async with contextlib.aclosing(http.fenced("job")(async_generator)()) as items:
        await anext(items)
        with pytest.raises(ConclaveError, match="open generator"):
            await http.fenced("job")(coroutine)()


@pytest.fixture
def short_rounds(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("conclave._http_lock._ROUND", 0.3)


@pytest.mark.usefixtures("short_rounds")
def test_a_waiter_gives_its_thread_back_to_the_generator_that_holds_the_lock(backend: BlockingRoom) -> None:
    steps, waits = backend.fenced("job", ttl=2)(generator)(), backend.fenced("job")(plain)
    with ThreadPoolExecutor(1) as pool:  # like FastAPI's, it gives each job a context of its own
        pool.submit(Context().run, next, steps).result()
        waiters = [pool.submit(Context().run, waits, 1) for _ in range(3)]
        last_step = pool.submit(Context().run, list, steps)
        try:
            assert last_step.result(PATIENCE) == []
        finally:
            backend.break_lock("job")
        for waiter in waiters:
            with pytest.raises(ConclaveError, match="thread pool is full"):
                waiter.result()
        assert pool.submit(waits, 1).result() == 1


@pytest.mark.usefixtures("short_rounds")
def test_a_waiter_outlasts_the_slow_consumer_of_a_generator(backend: BlockingRoom) -> None:
    with ThreadPoolExecutor(1) as pool:
        for _ in backend.fenced("job", ttl=2)(generator)():
            waiter = pool.submit(backend.fenced("job")(plain), 1)
            time.sleep(3)  # longer than the lease
            assert not waiter.done()
        assert waiter.result() == 1


async def test_a_registered_task_is_refused(backend: BlockingRoom, http: AsyncRoom) -> None:
    class Task(Counted):  # like Celery's, whose workers call the function that it has registered
        def apply_async(self) -> None:
            pass

    assert backend.fenced("job")(Counted(plain))(1) == 1
    for room in (backend, http):
        with pytest.raises(ConclaveError, match="put fenced below it"):
            room.fenced("job")(Task(plain))
