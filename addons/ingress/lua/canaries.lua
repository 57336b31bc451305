-- Chooses between an Ingress and its canary, as ingress-nginx does.

local entries = require "entries"

local canaries = {}

-- Whether the client asks for the canary by a header or a cookie; nil: it asks for neither.
local function is_asked_for(rule)
  for index, each in ipairs(rule.asked_by) do
    local value = ngx.var[each[1]]
    if index == 1 and rule.header_pattern ~= "" then
      if value and ngx.re.find(value, rule.header_pattern, "o") then return true end
    elseif each[2] ~= "" then
      if value == each[2] then return true end
    elseif value == "always" or value == "never" then
      return value == "always"
    end
  end
end

-- A number from 1 to `total`. A client with a cookie for affinity always draws the same.
local function draw(route, total)
  if route.cookie == "" then return math.random(total) end
  return ngx.crc32_short((ngx.var["cookie_" .. route.cookie] or ngx.var.request_id):sub(1, 64)) % total + 1
end

function canaries.target(route)
  local rule = route.rule
  local main, canary = rule.targets[1], rule.targets[2]
  if #entries.addresses(canary.backend) == 0 then return main end
  local is_chosen = is_asked_for(rule)
  if is_chosen == nil then is_chosen = draw(route, rule.total) <= canary.weight end
  return is_chosen and canary or main
end

return canaries
