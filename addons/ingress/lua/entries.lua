-- Routes, addresses and certificates, as the controller has sent them. Each worker decodes what it uses, once for each
-- version.

local cjson = require "cjson.safe"
local rules = require "gateway_rules"
local ssl = require "ngx.ssl"

local shared = ngx.shared.ingress
local entries = {}

local routes, routes_text, known_version = { hosts = {}, certificates = {}, challenges = {}, app_roots = {} }, "", 0
local addresses, certificates, passwords = {}, {}, {}
local looked_at = 0

-- The routes, each with its options.
local function decoded(text)
  local found = cjson.decode(text)
  for _, options in ipairs(found and found.options or {}) do
    options.__index = options
    options.cors = cjson.decode(options.cors)
    local limits = options.body_bytes_max + options.per_second + options.per_minute
    options.has_passwords = options.password_secret ~= ""
    options.is_restricted = options.has_passwords or #options.allowed + #options.denied + limits > 0
  end
  for _, of_host in pairs(found and found.hosts or {}) do
    for _, route in ipairs(of_host) do
      setmetatable(route, found.options[route.options + 1])
      if route.rule then rules.prepare(route) end
    end
  end
  return found
end

function entries.current()
  -- Requests of the same millisecond need not look again.
  local now = ngx.now()
  if now == looked_at then return routes end
  looked_at = now
  local version = shared:get("version") or 0
  if version ~= known_version then
    local text = shared:get("routes") or ""
    if text ~= routes_text then
      routes, routes_text = decoded(text) or routes, text
    end
    known_version, addresses, certificates, passwords = version, {}, {}, {}
  end
  return routes
end

-- The entry of a host, or of its wildcard. Wildcards of Gateways cover several labels.
function entries.of_host(hosts, host)
  local found = hosts[host]
  if found or #host > 253 then return found end
  local rest = host:match("^[^.]+%.(.+)$")
  found = hosts["*." .. (rest or "")]
  while rest and not found do
    rest = rest:match("^[^.]*%.(.+)$")
    found = rest and hosts["." .. rest]
  end
  return found
end

-- The addresses of a backend, as of the version that `current` has seen.
function entries.addresses(backend)
  local known = addresses[backend]
  if not known then
    known = { next = math.random(0, 1000) }
    for host, port in (shared:get("backend " .. backend) or ""):gmatch("(%S+):(%d+)") do
      known[#known + 1] = { host = host, port = tonumber(port) }
    end
    addresses[backend] = known
  end
  return known
end

-- The hashes of passwords in a Secret, by user; empty if it does not exist.
function entries.passwords(secret)
  local known = passwords[secret]
  if not known then
    known = {}
    local text = shared:get("passwords " .. secret) or ""
    for user, hash in text:gmatch("([^:\r\n]+):([^:\r\n]+)") do known[user] = hash end
    passwords[secret] = known
  end
  return known
end

-- The certificate of a Secret; nil if it does not exist.
function entries.certificate(secret)
  local found = certificates[secret]
  if not found then
    local pair = cjson.decode(shared:get("certificate " .. secret) or "")
    if not pair then return end
    found = { chain = ssl.parse_pem_cert(pair.certificate), key = ssl.parse_pem_priv_key(pair.key) }
    certificates[secret] = found
  end
  return found
end

-- Stores the entries of a JSON object, where null removes one. Returns the names of those that do not fit into the
-- memory, or nil if the text is invalid.
function entries.update(text)
  local given = cjson.decode(text)
  if not given then return end
  local failed = setmetatable({}, cjson.empty_array_mt)
  for key, value in pairs(given) do
    if value == cjson.null then
      shared:delete(key)
    elseif not shared:safe_set(key, value) then
      failed[#failed + 1] = key
    end
  end
  shared:incr("version", 1, 0)
  return failed
end

return entries
