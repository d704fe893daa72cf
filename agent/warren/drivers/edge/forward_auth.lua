-- Usage: http-request lua.forward-auth ADDRESS PORT HEADER,HEADER
--
-- Sends the request's headers to the authentication service, at the path in txn.auth_path.
--   2xx: sets txn.authenticated, and copies the named headers to the request.
--   3xx, 4xx: answers the client with that response, or redirects a 401 to txn.sign_in.
--   anything else: returns without txn.authenticated, and the next rule answers 503.

local TIMEOUT_SECONDS = 10
local BODY_MAX = 8192
local HEADERS_MAX = 100

local function set_of(text)
  local set = {}
  for word in text:gmatch("[^,%s]+") do
    set[word:lower()] = true
  end
  return set
end

local HOP_BY_HOP = set_of([[connection content-length expect keep-alive te trailer
  transfer-encoding upgrade]])

local function request_text(txn, url)
  local method = txn.sf:method()
  local own = {
    ["connection"] = "close",
    ["accept-encoding"] = "identity",
    ["x-forwarded-method"] = method,
    ["x-forwarded-uri"] = txn.sf:pathq(),
    ["x-original-method"] = method,
    ["x-original-url"] = url,
  }
  local lines = { "GET " .. txn:get_var("txn.auth_path") .. " HTTP/1.1" }
  for name, values in pairs(txn.http:req_get_headers()) do
    if not HOP_BY_HOP[name] and not own[name] and name:match("^[%w-]+$") then
      for index = 0, #values do
        lines[#lines + 1] = name .. ": " .. values[index]
      end
    end
  end
  for name, value in pairs(own) do
    lines[#lines + 1] = name .. ": " .. value
  end
  return table.concat(lines, "\r\n") .. "\r\n\r\n"
end

-- Returns the status and the lists of header values by name, or nil.
local function read_head(socket)
  local status = tonumber((socket:receive("*l") or ""):match("^HTTP/1%.%d (%d%d%d)") or "")
  local headers = {}
  for _ = 0, status and HEADERS_MAX or -1 do
    local line = socket:receive("*l")
    if line == "" then
      return status, headers
    end
    local name, value = (line or ""):match("^([^:%s]+):[ \t]*([^\0\r]*)$")
    if not name then
      return nil
    end
    name = name:lower()
    headers[name] = headers[name] or {}
    table.insert(headers[name], value)
  end
end

-- Returns the body, or an empty one if it has no stated length or exceeds BODY_MAX.
local function read_body(socket, headers)
  if not headers["transfer-encoding"] then
    local size = tonumber((headers["content-length"] or {})[1] or "") or 0
    return size > 0 and size <= BODY_MAX and socket:receive(size) or ""
  end
  local body = ""
  while true do
    local size = tonumber((socket:receive("*l") or ""):match("^%x+") or "", 16)
    if size == 0 then
      return body
    end
    local chunk = size and size <= BODY_MAX - #body and socket:receive(size + 2)
    if not chunk then
      return ""
    end
    body = body .. chunk:sub(1, size)
  end
end

local function admit(txn, headers, copied)
  for name in pairs(set_of(copied)) do
    for _, value in ipairs(headers[name] or {}) do
      txn.http:req_add_header(name, value)
    end
  end
  if headers["set-cookie"] then
    txn:set_var("txn.auth_cookies", table.concat(headers["set-cookie"], "\n"))
  end
  txn:set_var("txn.authenticated", true)
end

local function sign_in_reply(txn, headers, url)
  local sign_in = txn:get_var("txn.sign_in")
  local encoded = url:gsub("[^%w._~-]", function(byte)
    return string.format("%%%02X", byte:byte())
  end)
  local location = sign_in .. (sign_in:find("?", 1, true) and "&" or "?") .. "rd=" .. encoded
  return {
    status = 302,
    headers = {
      ["location"] = { location },
      ["cache-control"] = { "no-store" },
      ["set-cookie"] = headers["set-cookie"],
    },
  }
end

-- Returns the reply for the client, or nil if the request goes on to the next rule.
local function ask(txn, socket, copied)
  local url = txn.sf:req_fhdr("x-forwarded-proto") .. "://" .. txn.sf:req_fhdr("host")
    .. txn.sf:pathq()
  if not socket:send(request_text(txn, url)) then
    return nil
  end
  local status, headers = read_head(socket)
  if not status or status < 200 or status >= 500 then
    return nil
  end
  if status < 300 then
    return admit(txn, headers, copied)
  end
  local method = txn.sf:method()
  if status == 401 and txn:get_var("txn.sign_in") and (method == "GET" or method == "HEAD") then
    return sign_in_reply(txn, headers, url)
  end
  local body = read_body(socket, headers)
  for name in pairs(HOP_BY_HOP) do
    headers[name] = nil
  end
  return { status = status, headers = headers, body = body }
end

core.register_action("forward-auth", { "http-req" }, function(txn, address, port, copied)
  local socket = core.tcp()
  socket:settimeout(TIMEOUT_SECONDS)
  local reply = socket:connect(address, tonumber(port)) and ask(txn, socket, copied)
  socket:close()
  if reply then
    txn:done(reply)
  end
end, 3)

-- Passes on the cookies with which the authentication service refreshes a session.
core.register_action("forward-auth-cookies", { "http-res" }, function(txn)
  for cookie in txn:get_var("txn.auth_cookies"):gmatch("[^\n]+") do
    txn.http:res_add_header("set-cookie", cookie)
  end
end)
