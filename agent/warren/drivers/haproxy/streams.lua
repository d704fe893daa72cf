-- Keeps HAProxy 2.6 from putting two HTTP/2 streams on one connection to a server.
--
-- HAProxy reuses a connection only for the same server name, even without TLS. Each stream takes
-- the first lane of its server that no open stream holds, and the lane becomes part of that name.
-- It follows a NUL byte, so it is never sent. A stream is open for as long as it tracks its entry
-- in the table that workarounds.py declares.

local servers = {}

local function is_open(txn, stream)
  return (txn.c:table_conn_cur(stream, "streams") or 0) > 0
end

local function take_lane(txn, lanes, stream)
  local now = txn.f:date()
  for number, lane in ipairs(lanes) do
    -- A stream that has been open for a while is checked only once a second.
    if lane.checked_at ~= now or lane.taken_at >= now - 1 then
      if lane.stream == stream or not is_open(txn, lane.stream) then
        lane.stream, lane.taken_at = stream, now
        return number
      end
      lane.checked_at = now
    end
  end
  table.insert(lanes, { stream = stream, taken_at = now })
  return #lanes
end

core.register_fetches("free_lane", function(txn)
  local backend, name, stream = txn.f:be_name(), txn.f:srv_name(), txn:get_var("txn.stream")
  local key = backend .. "/" .. name
  servers[key] = servers[key] or { server = core.backends[backend].servers[name], lanes = {} }
  -- A stream whose counter tracks something else cannot hold a lane.
  local lane = is_open(txn, stream) and take_lane(txn, servers[key].lanes, stream) or -stream
  -- HAProxy 2.6 would reuse the connections to a server's previous address.
  local address = servers[key].server:get_addr()
  return (txn:get_var("txn.server_name") or "") .. "\0" .. address .. " " .. lane
end)
