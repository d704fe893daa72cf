"""Tests how writes and leader loops share a manager's event loop."""

import asyncio

from warren.manager.write_coalescer import WriteCoalescer

from tests.unit.worker.virtual_time import in_virtual_time


async def test_woken_loops_wait_for_the_response_to_be_sent() -> None:
    coalescer, order = WriteCoalescer(), list[str]()

    async def loop() -> None:
        await coalescer.wait()
        order.append("loop")

    with coalescer.writing():
        woken = asyncio.create_task(loop())
        await asyncio.sleep(0)
        order.append("answer")
    await woken

    assert order == ["answer", "loop"]


async def test_a_long_call_does_not_starve_the_loops() -> None:
    coalescer = WriteCoalescer()

    with coalescer.writing():
        async with asyncio.timeout(10):
            await coalescer.wait()


@in_virtual_time
async def test_loops_do_not_wait_between_consecutive_writes() -> None:
    coalescer, clock = WriteCoalescer(), asyncio.get_running_loop().time
    for _ in range(10):
        with coalescer.writing():
            await asyncio.sleep(0.005)
    began = clock()

    await coalescer.wait()

    assert clock() == began


@in_virtual_time
async def test_no_loop_waits_for_a_write_that_waits_for_a_webhook() -> None:
    coalescer, clock = WriteCoalescer(), asyncio.get_running_loop().time
    began = clock()

    with coalescer.writing(), coalescer.stalled():
        await coalescer.wait()

    assert clock() == began
