-- Handles the failed and retried calls of outbound backends: counts them, charges the retry budget
-- and runs the circuit breaker. None of it runs for a request that succeeds while all is well.
-- policies.py calls the fetches. Decision 83 explains why this is a script.
--
-- The circuit breaker changes only a server's operational state. Its address, weight and
-- administrative state belong to the worker. HAProxy restores a server that leaves maintenance.

-- The weight that a server's earlier calls keep in its failure rate, at each new call.
local DECAY = 0.9
-- The failure rate below which a server is healthy. Four failures in a row exceed it.
local HEALTHY_RATE = 0.3
-- The largest multiple of the ejection time for a server that keeps failing.
local BACKOFF_MAX = 8
-- Reading a server's counters is slow, so a backend with more slots skips some reviews.
local SLOTS_PER_CALL = 16
-- The debt for one retry of a request that fails anyway. Each request repays retry_budget_percent.
local RETRY_COST = 100
-- The debt at which requests are no longer retried.
local DEBT_MAX = 5 * RETRY_COST
-- The time without a failed request after which the debt is canceled.
local DEBT_SECONDS = 10

-- The backends by name. A slot of a pool has `seconds_left` while its server is ejected.
local pools = {}

core.register_init(function()
  for name, backend in pairs(core.backends) do
    local pool = { slots = {}, size = 0, skipped = 0, is_tcp = backend:get_mode() == "tcp" }
    pool.suffix = name:gsub("-", "_")
    pool.totals = { failures = 0, retries = 0, debt = 0 }
    for key, server in pairs(backend.servers) do
      pool.slots[key] = { server = server, failures = 0, successes = 0, grpc_failures = 0 }
      pool.size = pool.size + 1
    end
    pools[name] = pool
  end
end)

-- Adds to one of a pool's totals, and copies it to the variable that statistics.py names.
local function add(txn, pool, name, amount)
  pool.totals[name] = pool.totals[name] + amount
  txn:set_var("proc." .. name .. "." .. pool.suffix, pool.totals[name])
end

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
local function outcomes(pool, slot, stats)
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
  local failures, successes = outcomes(pool, slot, stats)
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

-- The arguments are the circuit breaker's consecutive_failures and ejection_time.
local function eject_failing(txn, limit, seconds)
  local pool = pools[txn.f:be_name()]
  pool.skipped = pool.skipped + 1
  if tonumber(limit) > 0 and pool.skipped * SLOTS_PER_CALL >= pool.size then
    pool.skipped = 0
    review(pool, tonumber(limit), tonumber(seconds))
  end
  return 0
end

core.register_fetches("eject_failing", eject_failing)

-- A retry that succeeds is free, because the healthy tasks then serve the request only once.
core.register_fetches("record_failure", function(txn, limit, seconds)
  local pool, retries = pools[txn.f:be_name()], tonumber(txn:get_var("txn.retries"))
  local is_grpc_error = txn:get_var("txn.grpc_error") ~= nil
  add(txn, pool, "retries", retries)
  if is_grpc_error or txn.f:status() >= 500 then
    add(txn, pool, "failures", 1)
    add(txn, pool, "debt", retries * RETRY_COST)
    pool.failed_at = txn.f:date()
  end
  if is_grpc_error then
    local slot = pool.slots[txn.f:srv_name()]
    slot.grpc_failures = slot.grpc_failures + 1
  end
  return eject_failing(txn, limit, seconds)
end)

-- Repays a request's share of the debt, and returns 1 if the request may still not be retried.
core.register_fetches("is_over_budget", function(txn, percent)
  local pool = pools[txn.f:be_name()]
  local debt, is_canceled = pool.totals.debt, txn.f:date() - pool.failed_at > DEBT_SECONDS
  add(txn, pool, "debt", -(is_canceled and debt or math.min(debt, tonumber(percent))))
  return pool.totals.debt >= DEBT_MAX and 1 or 0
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
