/** Scripts, one in each line, whose results depend on the size of C's types or on functions that Atoll replaces. */
export const edgeCases = String.raw`
return string.format('%d %5.3d %x %X %o %u %i', 1700000000000, -2^40, 2^40, 2^41 - 1, 2^35, 2^33, 2^53)
return string.format('%+020d|%-20d|% d|%#x|%#o|%.15d|%020.15x|%.0d|%#.0o|%#x', 2^40, -2^40, 2^40, 2^40, 2^40, -2^40, 2^40, 0, 0, 0)
return string.format('%s %%d %5.1f %q %d %c', 'a', 1.25, 'b', '1700000000000', 65)
return string.format('%d %d', 2^40)
return string.format('%d %y', 2^40, 1)
return string.format('%123d', 2^40)
return tostring(tonumber('ffffffffff', 16)) .. ' ' .. tonumber('0xffffffffff') .. ' ' .. tonumber('zzzzzzzzz', 36)
return {tostring(tonumber('-1', 16)), tostring(tonumber(' 0x1F ', 16)), tostring(tonumber('12', 2)), tostring(tonumber(('f'):rep(20), 16)), tostring(tonumber('', 8)), tonumber(11, 2)}
return tonumber('1', 99)
return {tostring(tonumber('0x')), tostring(tonumber('-0X ', 16)), tostring(tonumber('0x', 36)), tostring(tonumber('-0x10')), tostring(tonumber('0x1x'))}
return 0x
return 'key:' .. tostring(cjson.null) .. tostring(cjson.decode('[null]')[1])
return {tostring({}):find('^table: 0x%x+$') ~= nil, tostring(type):find('^function: 0x%x+$') ~= nil}
return {[[a[[b]], [[[[]], [[a[[[b]], [==[a[==[b]==], [[a[=[b]]}
return 1 --[[ a [[ b ]] + 1
return [[a[[b]]]]
return loadstring('return [[a[[b]]')()
local s = 'abc' return {s:sub(2, 9999999999), s:sub(2^31), s:sub(-2^40), s:sub('1', 2^53), s:sub(1, 1/0), s:sub(0/0), s:sub(-1.5), s:sub(2, nil)}
local s = 'abc' return {{s:byte(-2^40, 2^40)}, {s:byte(2^40)}, {s:byte()}, {s:byte(-1)}, {s:byte(1, 1/0)}}
return ('abc'):sub()
return ('abc'):byte(1, {})
return select('#', unpack({}, 1, 7990))
return select('#', unpack({}, 1, 8000))
local t = {} for i = 1, 9 do t[redis.sha1hex(i)] = i end return cjson.encode(t)
return cjson.encode({[1.5] = 1, [1000] = 2, [77] = 3, a = 4})
table.insert(redis, 1) return #redis
return math.random(1, 2^40) > 0
return string.rep()
return string.rep('a')
local function f() return 1 + f() end return f()
local function f() string.gsub('a', 'a', f) end f()
return loadstring(string.dump(function() return 1 end))
return {loadstring('return ' .. ('('):rep(1000))}
return redis.call('INCRBY', 'big', '9007199254740993') .. ''
redis.call('SET', 'big', '1234567890123456789') return string.format('%.0f', redis.call('INCR', 'big'))
return {redis.call('ECHO', 1e15), redis.call('ECHO', 1e17), redis.call('ECHO', -0.1), redis.call('ECHO', -12), redis.call('ECHO', 0 * -1), redis.call('ECHO', 2^53)}
return {1, {err = 'X y'}, {ok = 'a\r\nb'}}
return {err = 'a\0b'}
return {err = '-X y'}
return redis.source
error(true)
return setmetatable({}, {__index = function() error('x') end})
return cmsgpack.pack(setmetatable({}, {__index = function() return 1 end}))
local c = cjson.new() c.encode_number_precision(3) return {c.encode(1/3), cjson.encode(1/3), c.new().encode(1/3)}
return string.gfind('a b', '%a')()
return coroutine.wrap(function() return redis.call('PING') end)()
return redis.call('MULTI')
return redis.call('EVAL', 'return 1', 0)
redis.call('SELECT', 3) redis.call('SET', 'in3', 'x') return redis.call('MEMORY', 'USAGE', 'in3') > 0
local t = {} for i = 1, 500 do t[i] = i * 7919 % 503 end table.sort(t) return t[250]
local t = {} for i = 1, 500 do t[i] = {} end table.sort(t)
local t, seen = {}, {} for i = 1, 300 do t[i] = i end table.sort(t, function(a, b) seen[#seen + 1] = a .. ':' .. b return a % 7 < b % 7 end) return {t, seen}
local t = {} for i = 200, 1, -1 do t[i] = string.char(i * 37 % 256, 0, i % 3):sub(1, 1 + i % 3) end table.sort(t) return t
local t = {} for i = 1, 50 do t[i] = i end return {select(2, pcall(table.sort, t, function() return 0 end)), t}
local t = {} for i = 1, 50 do t[i] = i end return {select(2, pcall(table.sort, t, function(a) return a == 25 end)), t}
local t = {} for i = 1, 99 do t[i] = {i * 31 % 100} end table.sort(t, function(a, b) t[#t + 1] = {0} collectgarbage() return a[1] < b[1] end) return t
local t, class = {}, {__lt = function(a, b) return a[1] > b[1] end} for i = 1, 40 do t[i] = setmetatable({i * 7 % 41}, class) end table.sort(t) return t
local t = {3, 0/0, 1, 2, 0/0, 5, 4} table.sort(t) for i = 1, 7 do t[i] = t[i] == t[i] and t[i] or 0 end return t
return {select(2, pcall(table.sort, {1, 'a', 2})), select(2, pcall(table.sort, {1}, 1)), select(2, pcall(table.sort)), (pcall(table.sort, {2, 1}, nil, 3))}
return {(''):rep(5), ('ab'):rep(-1), ('abc'):rep(2.9), string.rep(12, '3'), ('abcdefg'):rep(37)}
local t = setmetatable({}, {__metatable = 'locked'}) return {getmetatable(t), select(2, pcall(setmetatable, t, {})), select(2, pcall(setmetatable, {}, 1)), select(2, pcall(setmetatable, {}))}
local class = {} return {getmetatable(setmetatable({}, class)) == class, getmetatable(setmetatable(setmetatable({}, class), nil)) == nil, getmetatable(1) == nil, getmetatable(math) == nil}
pcall(function() math[1] = 1 end) collectgarbage() collectgarbage() return {math.floor(1.5), rawget(math, 'pi'), math[1] == nil, (pcall(rawset, math, 1, 1)), (pcall(setmetatable, math, {}))}
return setmetatable({}, {__index = math}).floor(2.5)
local t, r = {1, 2, nil, 4, 5, a = 6, [1.5] = 7, [0] = 8}, {} for k, v in pairs(t) do r[#r + 1] = k .. '=' .. v t[k] = nil end return {r, select('#', next(t)), next(t) == nil}
local t = {1, 2, 3} return {select(2, pcall(next, t, 1.5)), select(2, pcall(next, t, 0)), select(2, pcall(next)), select('#', next(t, 3)), next(t, 1, 'more')}
local t, r = {1, 2, [3] = 3, [4] = false, [6] = 6}, {} for i, v in ipairs(t) do r[i] = tostring(v) end return r
local step = ipairs({}) return {{step({[0] = 'a'}, -1)}, {step({1, 2}, '1')}, {step({1, 2}, 1.9)}, select('#', step({}, -9)), select(2, pcall(step, {})), select(2, pcall(step, 1, 1)), select(2, pcall(ipairs))}
return {math.max(1, '7', 0/0), math.min(3, 0/0, -2), math.floor('-1.5'), tostring(math.ceil(-0.5)), math.abs(-4), select(2, pcall(math.max)), select(2, pcall(math.min, 1, {}))}
return table.foreach({'a'}, tostring)
local t = {} table.insert(t, -3, 'a') return t[-3]
return table.insert(1, 2)
return select('#', struct.unpack(('h'):rep(700), ('ab'):rep(700)))
return {cmsgpack.pack(2^63, -2^63, 2^64), select(2, pcall(cmsgpack.unpack, string.char(219, 255, 255, 255, 250, 1)))}
return {select(2, pcall(struct.pack, 'c4294967297', 'a')), select(2, pcall(struct.unpack, 'c2147483647', 'a', 2))}
return {redis.call('ECHO', '18446744073709551617'), redis.call('ECHO', 2^53 + 2), redis.call('ECHO', -1.2345e-300)}
local n = 0 local function f(d) local up = d n = function() return up end if d == 0 then error('x') end f(d - 1) end return {select(2, pcall(f, 50)), n()}
return {pcall(function() return error('tail') end)}
return {pcall(pcall, error, 'x')}
return {pcall(function() pcall(error, 'x') return 1 end)}
return {pcall(function() for _ in error, 'x' do end return 'went on' end)}
return {pcall(function() table.sort({1, 2}, function() error('x') end) return 'went on' end)}
return {pcall(function() local _ = setmetatable({}, {__index = function() error('x') end}).a return 'went on' end)}
return {pcall(function() ('a'):gsub('a', error) return 'went on' end)}
return {pcall(function() coroutine.wrap(error)('x') return 'went on' end)}
return {coroutine.wrap(function() local _, e = pcall(error, 'x') coroutine.yield(e) end)()}
return {xpcall(function() error('x') end, function(e) return e .. select(2, pcall(error, '!')) end)}
return {xpcall(function() error({1}) end, function(e) return e[1] + 1, 'dropped' end)}
return {xpcall(function() error('x') end, function() end)}
return {xpcall(error, type)}
return {xpcall(function() error('x') end, error)}
return {xpcall(function() error('x') end, nil)}
return {xpcall(function() return xpcall(function() assert(false, 'a') end, string.upper) end, error)}
return {xpcall(function() redis.call('NOSUCH') end, function(e) return redis.call('ECHO', type(e)) end)}
local n = 0 for i = 1, 3000 do if not pcall(assert, false, 'x' .. i) then n = n + 1 end end return n
return {('ab'):gsub('.', function(c) pcall(cjson.decode, '["a\\n') return (c:gsub('.', '%0%0')) end)}
return {select(2, pcall(assert, nil)), select(2, pcall(assert, false, 12)), select(2, pcall(error, 12))}
local j = cjson.new() j.decode_max_depth(1e5) return j.decode(('['):rep(20000))
local j, t = cjson.new(), {} j.encode_max_depth(1e5) for i = 1, 9000 do t = {t} end return j.encode(t)
return #cmsgpack.unpack(string.char(145):rep(3900) .. 'a')
local j, r = cjson.new(), {} for p = 1, 14 do j.encode_number_precision(p) r[p] = j.encode({2.5, 100, 1234.5, 0.00015, 1e10, 1/3, 1e14 - 1}) end return r
local j, r = cjson.new(), {} j.decode_invalid_numbers(false) for i, t in ipairs({'01', '-inf', '0x1', '+1', 'nan', '-', '-0.5'}) do r[i] = tostring(select(2, pcall(j.decode, t))) end return r
return {cjson.encode({[1700000000000] = 1}), cjson.encode({'a', [2^31] = 1})}
return cjson.encode({[2^31 - 1] = 1})
return struct.pack('>LLLLL', 2^64 + 2^20, -2^64 - 2^20, 2^63 + 2^20, 1/0, -1)
return getmetatable('').__index == string
return {type(load(function() error('x') end)), type(load(function() return {} end))}
`
  .trim()
  .split("\n");
