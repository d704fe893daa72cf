from unittest import mock

from warren.manager.federation import throttle


async def test_work_beyond_the_burst_waits_in_proportion_to_its_size() -> None:
    with (
        mock.patch.object(throttle, "time") as time,
        mock.patch.object(throttle, "asyncio") as loop,
    ):
        time.monotonic.return_value, loop.sleep = 0.0, mock.AsyncMock()
        limit = throttle.Throttle(burst=2, per_second=2)
        time.monotonic.return_value = 1000.0

        for size in 0, 0, 3 * throttle.BYTES_PER_TOKEN:
            await limit.spend(size)

    assert loop.sleep.await_args_list == [mock.call(2.0)]
