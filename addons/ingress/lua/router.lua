-- Chooses the backend of each request.

local balancer = require "ngx.balancer"
local ffi = require "ffi"
local get_request = require("resty.core.base").get_request
local canaries = require "canaries"
local cjson = require "cjson.safe"
local cors = require "cors"
local counters = require "request_counters"
local entries = require "entries"
local rules = require "gateway_rules"
local limits = ngx.shared.limits
local add_response_header = require("ngx.resp").add_header
local passwords = require "passwords"
local rewrites = require "rewrites"
local source_ranges = require "source_ranges"
local ssl = require "ngx.ssl"

local router = {}

local function matches(route, path)
  if route.pattern then return ngx.re.find(path, route.pattern, "o") ~= nil end
  if route.groups then path = path:lower() end
  if route.ends_anywhere and not route.exact then return path:sub(1, #route.path) == route.path end
  if route.exact or #path <= #route.path then
    return path == route.path or (not route.exact and path .. "/" == route.path)
  end
  return path:sub(1, #route.path) == route.path
    and (route.path:sub(-1) == "/" or path:sub(#route.path + 1, #route.path + 1) == "/")
end

local function is_for(route, path)
  return matches(route, path) and (not route.rule or rules.matches(route.rule, path))
end

local function find_further(found, path)
  for index = 2, #found do
    if is_for(found[index], path) then return found[index] end
  end
end

-- Most hosts have one route. Without a loop for it, LuaJIT compiles what runs for each request.
local function find_in(found, path)
  if not found then return end
  if is_for(found[1], path) then return found[1] end
  return found[2] and find_further(found, path)
end

local function find(host, path)
  local hosts = entries.current().hosts
  return find_in(entries.of_host(hosts, host), path) or find_in(hosts[""], path)
end

local function answer(status, text)
  ngx.status = status
  ngx.header["Content-Type"] = "text/plain; charset=utf-8"
  ngx.say(text)
  return ngx.exit(ngx.HTTP_OK)
end

-- The path for the pods, or for a redirect.
local function rewritten(route, path)
  if route.rewrites_to ~= "" then return route.rewrites_to end
  if not route.removes_prefix then return path end
  local rest = path:sub(#route.path + 1)
  if rest ~= "" and rest:sub(1, 1) ~= "/" then rest = "/" .. rest end
  local new = route.new_prefix .. rest
  return new ~= "" and new or "/"
end

-- The routes of the current requests. `ngx.ctx` would be more work, and ends when another location continues.
local route_of = {}

-- The address of nginx' record of the current request. Copies of the request have others.
local function identity()
  return tonumber(ffi.cast("uintptr_t", get_request()))
end

-- Backends for copies of requests, by the `request_id`, which they have in common.
local mirrored = {}

-- Certificate authorities ask for a token in this folder, to see who has the host.
local function answer_challenge(host, path)
  local fingerprint = entries.current().challenges[host]
  local token = fingerprint and path:match("^/%.well%-known/acme%-challenge/([%w_-]+)$")
  return token and answer(200, token .. "." .. fingerprint)
end

-- Whether a client has sent too many requests. It may use what five periods allow at once, as with ingress-nginx.
local function is_too_often(route, client)
  for seconds, count in pairs { [1] = route.per_second, [60] = route.per_minute } do
    local sent = count > 0 and limits:incr(seconds .. client .. route.owner, 1, 0, 5 * seconds) or 0
    if sent > 5 * count then return true end
  end
end

-- The reason why a request is refused; nil: it is not.
local function refusal(route)
  local size = tonumber(ngx.var.http_content_length or 0) or 0
  if route.body_bytes_max > 0 and size > route.body_bytes_max then return 413, "The request is too large." end
  -- The owner of an IPv6 address has all others that begin like it.
  local client = ngx.var.binary_remote_addr:sub(1, 8)
  if is_too_often(route, client) then return 429, "This address has sent too many requests." end
  if route.has_passwords then return passwords.refusal(route, client) end
end

local function change_at(location, route)
  ngx.var.asked_host = route.host ~= "" and route.host or ngx.var.client_host
  return ngx.exec(location)
end

-- Pages of other origins may read the refusal too.
local function refuse(route, status, reason)
  if route.cors then cors.change_response(route.cors) end
  return answer(status, reason)
end

local function app_root(host)
  local known = entries.current()
  if entries.of_host(known.hosts, host) then return entries.of_host(known.app_roots, host) end
  return known.app_roots[""]
end

-- The order is that of ingress-nginx: browsers send no password with a preflight, and must send none without TLS.
function router.route()
  local host, path = ngx.var.host, ngx.var.uri
  if path:byte(2) == 46 and answer_challenge(host, path) then return end
  local root = path == "/" and app_root(host)
  if root then return ngx.redirect(ngx.var.scheme .. "://" .. ngx.var.client_host .. root, 302) end
  local route = find(host, path)
  if not route then return answer(404, "No Ingress or Gateway has this host and path.") end
  if route.is_restricted and not source_ranges.admit(route.allowed, route.denied) then
    return refuse(route, 403, "This address has no access.")
  end
  if route.cors and cors.answer_preflight(route.cors) then return end
  local rule = route.rule
  if rule then route = rule.asked_by and canaries.target(route) or rules.target(rule) end
  route_of[identity()] = route
  if route.redirect ~= "" then return rewrites.redirect(route, path) end
  if (route.always_redirects or (route.tls and route.redirects_to_tls)) and ngx.var.scheme == "http" then
    return ngx.redirect("https://" .. host .. ngx.var.request_uri, 308)
  end
  if route.is_restricted then
    local status, reason = refusal(route)
    if status then return refuse(route, status, reason) end
    if route.has_passwords then ngx.req.clear_header("Authorization") end
  end
  if route.target ~= "" then rewrites.rewrite(route, path) end
  local new_path = rewritten(route, path)
  if rule then
    if rule.redirect then return rules.redirect(route, path, new_path) end
    if route.backend == "" then return answer(500, "The route has no backend.") end
    if rule.request then rules.change_request(rule.request) end
  end
  if #entries.addresses(route.backend) == 0 then return refuse(route, 503, "No pod is ready to answer.") end
  if new_path ~= path then ngx.req.set_uri(new_path, false, true) end
  if rule and rule.mirror and rules.is_mirrored(rule.mirror) then
    ngx.var.mirrored_uri = ngx.escape_uri(new_path, 0) .. (ngx.var.is_args or "") .. (ngx.var.args or "")
    mirrored[ngx.var.request_id] = rule.mirror.backend
    return change_at("@mirrored_http", route)
  end
  if rule and rule.timed then return change_at("@timed_" .. route.protocol:lower(), route) end
  if route.is_patient then return change_at("@patient_" .. route.protocol:lower(), route) end
  if route.host ~= "" or route.cors or route.cookie ~= "" or (rule and rule.response) then
    return change_at("@changed_" .. route.protocol:lower(), route)
  end
  if route.protocol ~= "HTTP" then return ngx.exec("@" .. route.protocol:lower()) end
end

-- What the cookie of a client says; nil: it has none.
local function cookie_of_client(route)
  return ngx.var["cookie_" .. route.cookie]
end

function router.change_response()
  local route = route_of[identity()]
  if not route then return end
  if route.rule and route.rule.response then rules.change_response(route.rule.response) end
  if route.cors then cors.change_response(route.cors) end
  if route.cookie ~= "" and not cookie_of_client(route) then
    local needs_secure = ngx.var.scheme == "https" and not route.cookie_attributes:find("; Secure$")
    local attributes = route.cookie_attributes .. (needs_secure and "; Secure" or "")
    add_response_header("Set-Cookie", route.cookie .. "=" .. ngx.var.request_id .. "; HttpOnly" .. attributes)
  end
end

function router.balance_mirror()
  local known = entries.addresses(mirrored[ngx.var.request_id])
  if #known == 0 then return ngx.exit(503) end
  local pod = known[math.random(#known)]
  balancer.set_timeouts(1, 5, 5)
  balancer.set_current_peer(pod.host, pod.port)
end

local function next_pod(known)
  known.next = known.next + 1
  return known[known.next % #known + 1]
end

-- A pod that the current request has not tried. Its turn alone would not do, because other requests take turns too.
local function untried_pod(known)
  local tried = " " .. ngx.var.upstream_addr:gsub(",", "") .. " "
  for _ = 1, #known do
    local pod = next_pod(known)
    if not tried:find(" " .. pod.host .. ":" .. pod.port .. " ", 1, true) then return pod end
  end
  return next_pod(known)
end

-- The pod of a client with a cookie. All nginx choose the same, and few clients change theirs when there are others.
local function pod_of_client(known, route)
  local client = (cookie_of_client(route) or ngx.var.request_id):sub(1, 64)
  local found, highest = nil, -1
  for _, pod in ipairs(known) do
    local rank = ngx.crc32_short(client .. pod.host .. pod.port)
    if rank > highest then found, highest = pod, rank end
  end
  return found
end

function router.balance()
  local route = route_of[identity()]
  local known = entries.addresses(route.backend)
  if #known == 0 then return ngx.exit(503) end
  local pod
  if #known > 1 and balancer.get_last_failure() then
    pod = untried_pod(known)
  else
    pod = route.cookie ~= "" and pod_of_client(known, route) or next_pod(known)
    if #known > 1 then balancer.set_more_tries(math.min(#known - 1, 3)) end
  end
  local timeouts = route.timeouts_s
  if route.has_timeouts then balancer.set_timeouts(timeouts[1], timeouts[2], timeouts[3]) end
  local ok, problem = balancer.set_current_peer(pod.host, pod.port)
  if not ok then ngx.log(ngx.ERR, "cannot use ", pod.host, ":", pod.port, ": ", problem) end
end

function router.certificate()
  local name = (ssl.server_name() or ""):lower()
  local secrets = entries.current().certificates
  local secret = entries.of_host(secrets, name) or secrets[""]
  local found = secret and entries.certificate(secret)
  if not found then return end
  if found.chain and found.key then
    ssl.clear_certs()
    ssl.set_cert(found.chain)
    ssl.set_priv_key(found.key)
  end
end

function router.count()
  local request = identity()
  local route = route_of[request]
  if not route then return end
  route_of[request] = nil
  if route.rule and route.rule.mirror then mirrored[ngx.var.request_id] = nil end
  counters.count(route.owner)
end

-- The controller sends its entries here, and reads the counters.
function router.update()
  if ngx.req.get_method() == "GET" then return counters.show() end
  ngx.req.read_body()
  local failed = entries.update(ngx.req.get_body_data() or "")
  if not failed then return answer(400, "not JSON") end
  ngx.say(cjson.encode(failed))
end

return router
