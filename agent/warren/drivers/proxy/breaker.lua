-- The circuit breaker. docs/decisions/0083-circuit-breaker-in-lua.md explains why it is a script.
--
-- Usage: lua.eject_failing(FAILURES,SECONDS) after a failed or retried call, and lua.restore_all
-- when a backend has no server left. Neither runs for a request that succeeds.
--
-- The script changes only a server's operational state. Its address, weight and administrative
-- state belong to the worker. HAProxy restores an ejected server when it leaves maintenance.

-- The weight that a server's earlier calls keep in its failure rate, at each new call.
local DECAY = 0.9
-- The failure rate below which a server is healthy. Four failures in a row exceed it.
local HEALTHY_RATE = 0.3
-- The largest multiple of the ejection time for a server that keeps failing.
local BACKOFF_MAX = 8
-- Reading a server's counters is slow, so a backend with more slots skips some reviews.
local SLOTS_PER_CALL = 16

-- The backends by name. A slot of a pool has `seconds_left` while its server is ejected.
local pools = {}

core.register_init(function()
  for name, backend in pairs(core.backends) do
    local pool = { slots = {}, size = 0, skipped = 0, is_tcp = backend:get_mode() == "tcp" }
    for key, server in pairs(backend.servers) do
      pool.slots[key] = { server = server, failures = 0, successes = 0, grpc_failures = 0 }
      pool.size = pool.size + 1
    end
    pools[name] = pool
  end
end)

local function restore(slot)
  slot.seconds_left = nil
  slot.server:check_force_up()
end

local function restore_all(pool)
  for _, slot in pairs(pool.slots) do
    if slot.seconds_left then
      restore(slot)
    end
  end
end

-- Returns the totals of a server's failed and successful calls. `wredis` counts the calls that were
-- retried on another server, which leave no other trace in HAProxy 2.6.
local function totals(pool, slot, stats)
  local failures = stats.wredis + stats.econ
  if pool.is_tcp then
    return failures, math.max(slot.successes, stats.stot - stats.scur - failures)
  end
  local successes = stats.hrsp_1xx + stats.hrsp_2xx + stats.hrsp_3xx + stats.hrsp_4xx
  failures = failures + stats.eresp + stats.hrsp_5xx
  return failures + slot.grpc_failures, successes - slot.grpc_failures
end

-- Adds the calls since the last review to a slot. Returns true if the slot has a task in use.
local function update(pool, slot)
  local stats = slot.server:get_stats()
  if slot.address ~= stats.addr then
    slot.address, slot.streak, slot.rate, slot.backoff = stats.addr, 0, 0, 1
  end
  if stats.status ~= "DOWN" then
    slot.seconds_left = nil
  end
  local failures, successes = totals(pool, slot, stats)
  local failed, succeeded = failures - slot.failures, successes - slot.successes
  slot.failures, slot.successes, slot.has_failed = failures, successes, failed > 0
  slot.rate = 1 - (1 - slot.rate * DECAY ^ succeeded) * DECAY ^ failed
  if succeeded > 0 then
    -- The order of the calls is unknown, except that a review follows a failure.
    slot.streak, slot.backoff = math.min(failed, 1), 1
  else
    slot.streak = slot.streak + failed
  end
  return stats.status ~= "MAINT" and stats.weight > 0
end

-- Ejects servers only while a healthy one remains, and never more than half of them, rounded up.
-- If all of them fail, the cause is the request or the load, and ejecting one would make it worse.
local function review(pool, limit, seconds)
  local tasks, out, has_healthy, failing = 0, 0, false, {}
  for _, slot in pairs(pool.slots) do
    if update(pool, slot) then
      tasks = tasks + 1
      if slot.seconds_left then
        out = out + 1
      elseif slot.streak >= limit and slot.has_failed then
        table.insert(failing, slot)
      elseif slot.rate < HEALTHY_RATE then
        has_healthy = true
      end
    end
  end
  if not has_healthy then
    return restore_all(pool)
  end
  for index = 1, math.min(#failing, (tasks + 1) // 2 - out) do
    -- The streak is kept, so that one more failure ejects a restored server again.
    local slot = failing[index]
    slot.seconds_left = seconds * slot.backoff
    slot.backoff = math.min(2 * slot.backoff, BACKOFF_MAX)
    slot.server:check_force_down()
  end
end

core.register_fetches("eject_failing", function(txn, limit, seconds)
  local pool = pools[txn.f:be_name()]
  if txn:get_var("txn.grpc_failed") then
    local slot = pool.slots[txn.f:srv_name()]
    slot.grpc_failures = slot.grpc_failures + 1
  end
  pool.skipped = pool.skipped + 1
  if pool.skipped * SLOTS_PER_CALL >= pool.size then
    pool.skipped = 0
    review(pool, tonumber(limit), tonumber(seconds))
  end
  return 0
end)

core.register_fetches("restore_all", function(txn)
  restore_all(pools[txn.f:be_name()])
  return 0
end)

core.register_task(function()
  while true do
    core.sleep(1)
    for _, pool in pairs(pools) do
      for _, slot in pairs(pool.slots) do
        if slot.seconds_left == 0 then
          restore(slot)
        elseif slot.seconds_left then
          slot.seconds_left = slot.seconds_left - 1
        end
      end
    end
  end
end)
