-- The annotations rewrite-target and ...-redirect, with the meaning of nginx' directives `rewrite` and `return`.

local rewrites = {}
-- As the client has sent them, so not decoded.
local is_raw = { request_uri = true, args = true, is_args = true, host = true, scheme = true }

local function unchanged(text) return text end
local function in_address(text) return ngx.escape_uri(text, 0) end

-- Replaces the variables of a text; annotations.py admits only known ones. Decoded text goes through `escape`.
local function expanded(text, groups, escape)
  return (text:gsub("%$(%d?)([%a_]*)", function(number, name)
    if number ~= "" then return escape(groups[tonumber(number)] or "") .. name end
    return (is_raw[name] and unchanged or escape)(ngx.var[name] or "")
  end))
end

local function groups_of(route, path)
  return route.groups and ngx.re.match(path, route.groups, "o") or {}
end

function rewrites.redirect(route, path)
  return ngx.redirect(expanded(route.redirect, groups_of(route, path), in_address), route.redirect_status)
end

-- Gives the request the route's target, or redirects it if that is a URL.
function rewrites.rewrite(route, path)
  local groups, args = groups_of(route, path), ngx.var.args
  local target, query = route.target:match("^([^?]*)%??(.*)$")
  -- A question mark at the end drops the client's parameters.
  if route.target:sub(-1) == "?" then query, args = query:sub(1, -2), nil end
  query = expanded(query, groups, ngx.escape_uri)
  if args then query = query == "" and args or query .. "&" .. args end
  if target:find("^https?://") or target:find("^%$scheme") then
    return ngx.redirect(expanded(target, groups, in_address) .. (query == "" and "" or "?" .. query), 302)
  end
  if route.forwarded_prefix ~= "" then
    ngx.req.set_header("X-Forwarded-Prefix", expanded(route.forwarded_prefix, groups, in_address))
  end
  local new = expanded(target, groups, unchanged)
  -- As binary, since a decoded path may have any byte. nginx encodes it again.
  ngx.req.set_uri(new:byte() == 47 and new or "/" .. new, false, true)
  if query ~= (ngx.var.args or "") then ngx.req.set_uri_args(query) end
end

return rewrites
