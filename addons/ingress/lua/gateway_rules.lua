-- Conditions and filters that only routes of Gateways have.

local add_request_header = require("ngx.req").add_header
local add_response_header = require("ngx.resp").add_header

local rules = {}
local ports = { http = 80, https = 443 }
local has_body = { POST = true, PUT = true, PATCH = true }

-- Makes the targets of a route inherit its options.
function rules.prepare(route)
  local rule = route.rule
  route.__index, rule.total = route, 0
  for _, target in ipairs(rule.targets) do
    setmetatable(target, route)
    rule.total = rule.total + target.weight
  end
end

function rules.matches(rule, path)
  if rule.scheme and rule.scheme ~= ngx.var.scheme then return false end
  if rule.method and rule.method ~= ngx.req.get_method() then return false end
  if rule.rpc and rule.rpc ~= path:match("^/[^/]+(/[^/]+)$") then return false end
  for _, header in ipairs(rule.headers or {}) do
    if ngx.var[header[1]] ~= header[2] then return false end
  end
  if not rule.params then return true end
  local given = ngx.req.get_uri_args()
  for _, param in ipairs(rule.params) do
    local value = given[param[1]]
    if type(value) == "table" then value = value[1] end
    if (value == true and "" or value) ~= param[2] then return false end
  end
  return true
end

-- One of the weighted backends, with the options of the route.
function rules.target(rule)
  local left = rule.targets[2] and math.random(rule.total) or 0
  for _, target in ipairs(rule.targets) do
    left = left - target.weight
    if left <= 0 then return target end
  end
end

-- Whether a request is copied. nginx stores the bodies of such requests, so they must be small. With HTTP/2, they can
-- come unannounced.
function rules.is_mirrored(mirror)
  local size = tonumber(ngx.var.http_content_length) or (not has_body[ngx.req.get_method()] and 0)
  local is_small = size and size <= 1048576 and not ngx.var.http_transfer_encoding and not ngx.var.http_upgrade
  return is_small and (mirror.share >= 1 or math.random() < mirror.share)
end

-- The part of an address that names the port, if it must be named.
local function suffix(scheme, port)
  return port == ports[scheme] and "" or ":" .. port
end

function rules.redirect(route, path, new_path)
  local to = route.rule.redirect
  local scheme = to.scheme or ngx.var.scheme
  local port = suffix(scheme, to.port or (to.scheme and ports[scheme]) or tonumber(ngx.var.server_port))
  local target = ngx.var.request_uri
  if new_path ~= path then target = ngx.escape_uri(new_path, 0) .. (ngx.var.is_args or "") .. (ngx.var.args or "") end
  return ngx.redirect(scheme .. "://" .. (route.host ~= "" and route.host or ngx.var.host) .. port .. target, to.status)
end

local function change(changes, headers, add)
  for _, pair in ipairs(changes.set) do headers[pair[1]] = pair[2] end
  for _, pair in ipairs(changes.add) do add(pair[1], pair[2]) end
  for _, name in ipairs(changes.remove) do headers[name] = nil end
end

local request_headers = setmetatable({}, {
  __newindex = function(_, name, value) ngx.req.set_header(name, value) end,
})

function rules.change_request(changes)
  change(changes, request_headers, add_request_header)
end

function rules.change_response(changes)
  change(changes, ngx.header, add_response_header)
end

return rules
