-- Usage: filter lua.body-limit BYTES
--
-- Aborts a request without Content-Length as soon as its body exceeds the limit. HAProxy then
-- answers 400, and a rule turns that into 413 because txn.too_large is set.

local BodyLimit = { id = "body limit", flags = filter.FLT_CFG_FL_HTX }
BodyLimit.__index = BodyLimit

function BodyLimit:new()
  return setmetatable({ left = self.limit }, BodyLimit)
end

function BodyLimit:http_headers(txn, message)
  if not message:is_resp() and (txn.f:req_hdr_cnt("content-length") or 0) == 0 then
    filter.register_data_filter(self, message.channel)
  end
end

function BodyLimit:http_payload(txn, message)
  local size = message:input()
  self.left = self.left - size
  -- The marker at the end of a chunked body counts as one byte.
  if self.left >= (message:eom() and -1 or 0) then
    return size
  end
  txn:set_var("txn.too_large", true)
  -- HAProxy reads a returned filter.ERROR as a length. Only a Lua error aborts the request.
  error("a request body exceeds max_body_size", 0)
end

core.register_filter("body-limit", BodyLimit, function(class, arguments)
  class.limit = tonumber(arguments[1])
  return class
end)
