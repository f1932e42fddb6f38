/**
 * Scripts, one on each line, whose replies must be those of redis-server. They are called with the keys k1 and k2 and the
 * arguments a1 and a2.
 */
export const scripts: readonly string[] = `
return 1
KEYS.x=1 ARGV[1]=nil
return {type(KEYS.x), ARGV}
table.insert(KEYS,'k3') setmetatable(ARGV,{__index=function() return 1 end})
return {KEYS, type(ARGV[3])}
x=1
return x
redis.call=nil
return type(getmetatable(_G))
return type(getmetatable(redis))
return type(getmetatable(''))
setmetatable(_G,{})
rawset(_G,'a',1)
return nil+1
return redis.call('nosuch')
error('hi')
error({err='MY x'})
return redis.call('get')
redis.call('lpush','l','b'); return redis.call('get','l')
return {err='x'}
return redis.error_reply('x y')
return redis.error_reply('xy')
return redis.error_reply('-xy z')
return redis.error_reply('MY err\\r\\n')
return
return function() end
if
return {1,2,nil,4}
return 3.99
return 1e300
return redis.sha1hex('')
return redis.sha1hex(5)
return redis.sha1hex()
return tostring(pcall(function() return nil+1 end))
return {pcall(function() error({err='X Y'}) end)}
local a,b=pcall(redis.call,'nosuch') return {type(b),b}
return loadstring('return 5')()
return load('x')
return {loadstring('x=')}
return {loadstring(string.dump(function() return 1 end))}
getmetatable('').__index=nil
return rawget(_G,'nosuch')
return redis.foo
return string.foo
local t=setmetatable({},{__index=function(t,k) return k..'!' end}) return t.a
error()
error(nil)
error(5)
return {xpcall(function() error('a') end, function(e) return e..'!' end)}
return {pcall(1)}
return tostring(1e15)
return tostring(0.1)
return tostring(12345678901234.5)
return redis.call('echo',0.1)
return redis.call('echo',1e20)
return redis.call('echo',-0.0)
return redis.call('echo',1/0)
return redis.call('echo',123456789012345678)
return redis.call('echo',3.14159265358979)
return redis.call('echo',1e-7)
return redis.call('echo',-1.5e-300)
return redis.call('set','a',3.0)
return redis.call('get','none')
return redis.status_reply('fine')
return redis.status_reply(1)
return redis.error_reply()
return redis.log(1)
return redis.log('a','b')
return redis.log(9,'b')
return redis.setresp(4)
return redis.setresp()
redis.setresp(3) return redis.call('hgetall','nokey')
redis.call('hset','h','a','1') redis.setresp(3) return redis.call('hgetall','h')
redis.call('hset','h','a','1') return redis.call('hgetall','h')
redis.setresp(3) return redis.call('get','nokey')
redis.setresp(3) redis.call('sadd','s','x') return redis.call('smembers','s')
redis.setresp(3) redis.call('zadd','z',1.5,'x') return redis.call('zscore','z','x')
redis.call('zadd','z',1.5,'x') return redis.call('zscore','z','x')
redis.setresp(3) local t=redis.call('zscore','z','x') return {type(t),tostring(t.double)}
return redis.call('multi')
return redis.call('config','get','port')
return redis.call('config','nosuch')
return redis.call('config')
return redis.call('eval','return 1',0)
return redis.call('publish','a','b')
return redis.call('client','id')
return redis.call('subscribe','a')
return redis.call('subscribe','q')
return redis.call('spop')
return math.random(0)
return math.random(5,2)
return math.random(1,2,3)
math.randomseed(7) return math.random(1000000)
math.randomseed(7) return tostring(math.random())
math.randomseed(7) return {math.random(5,9),math.random(5,9),math.random(5,9),math.random(5,9)}
math.randomseed(-7) return math.random(1000000)
return bit.band(1,3)
return bit.tohex(255)
return {bit.tohex(255,4),bit.tohex(255,-4),bit.tohex(-1),bit.tohex(1,0),bit.tohex(1,99)}
return {bit.bnot(5),bit.bor(1,2,4),bit.bxor(7,2),bit.lshift(1,31),bit.rshift(-1,4),bit.arshift(-16,2),bit.rol(1,33),bit.ror(1,1),bit.bswap(1)}
return {bit.tobit(0xffffffff),bit.tobit(2^40+5),bit.tobit(1.5),bit.tobit(2.5),bit.tobit(-0.5)}
return bit.band()
return bit.band('x')
return bit.band('7',3)
return _VERSION
return redis.breakpoint()
return redis.debug('x')
return redis.replicate_commands()
return redis.set_repl(9)
return redis.set_repl(redis.REPL_ALL)
return redis.set_repl()
return redis.acl_check_cmd('get','a')
return redis.acl_check_cmd('nosuch')
return redis.acl_check_cmd()
local s = '' for i=1,250 do s = s .. '{' end return {loadstring('return ' .. s)}
local function f() return f() + 1 end return f()
return string.rep('x', -1)
return ('x'):rep(3)
return string.format('%d %s %5.2f %q', 3, 'a', 1.234, 'q"')
return string.format('%d', 3.7)
return string.format('%d', 'x')
return string.format('%5s|%-5s|%05d|%x|%X|%o|%c|%e|%g|%i|%u', 'a','b',42,255,255,8,65,1234.5,0.0001,7,9)
return collectgarbage('count') > 0
return gcinfo() > 0
return table.concat({1,2,3},',')
return table.concat({1,{},3},',')
return #KEYS
return KEYS[0]
return ARGV
return KEYS
return {KEYS[1],KEYS[2],ARGV[1],ARGV[2],ARGV[3]}
KEYS[1]='x' return KEYS[1]
KEYS={}
return {pcall(error)}
return {pcall(function() error({err='Y', x=1}) end)}
return {pcall(function() error({x=1}) end)}
return redis.pcall('nosuch')
return redis.pcall('incr','l')
return redis.pcall()
return redis.pcall({})
local e=redis.pcall('nosuch') local r={} for k,v in pairs(e) do r[#r+1]=k r[#r+1]=tostring(v) end table.sort(r) return r
return redis.call('incr','a','b')
return redis.call('set','a','x','nosuch')
return {ok='a\\nb'}
return {err='a\\nb c'}
return {big_number='123'}
return {map={a=1}}
return {set={a=true}}
return {verbatim_string={format='txt',string='hello'}}
return {verbatim_string={format='txt'}}
return {verbatim_string={format='t',string='hello'}}
return {double=1.5}
return {double='x'}
return true
return false
return nil
return {err=1}
return {ok=1}
return {err='x',ok='y'}
return {map={}}
return {{1,2},{3,{4}},'x'}
return {1,true,false,'x'}
redis.setresp(3) return {1,true,false,'x'}
return -0.5
return 0/0
return 2^53
return 2^62
return -2^63
return 2^63
return '5'
return ''
return {}
return type(redis.REDIS_VERSION)
return type(redis.REDIS_VERSION_NUM)
return redis.LOG_WARNING
return unpack({1,2,3})
return math.pi
return {math.floor(2.7),math.ceil(2.1),math.max(1,5,3),math.min(4,2),math.abs(-3),math.fmod(7,3),math.huge>1}
return {tostring(math.sin(1)),tostring(math.exp(1)),tostring(math.log(10)),tostring(math.log10(1000)),tostring(math.sqrt(2)),tostring(2^0.5),tostring(math.atan2(1,2))}
return io
return require('x')
return print
return dofile
return debug
return package
return module
return string.gsub('hello world','o','0')
return {string.find('hello','l+')}
return string.match('key:123','(%d+)')
local r={} for w in string.gmatch('one two','%a+') do r[#r+1]=w end return r
return string.byte('A')
return string.char(72,105)
return ('%s'):format('x')
return ('abc'):upper()
local t={3,1,2} table.sort(t) return t
local t={3,1,2} table.sort(t,function(a,b) return a>b end) return t
local t={} table.insert(t,'a') table.insert(t,1,'b') return t
local t={1,2,3} table.remove(t,1) return t
local t={1,2,3} return {table.remove(t), #t, table.maxn(t), table.getn(t)}
return select('#',1,2,3)
return {select(2,'a','b','c')}
return {tonumber('10'),tonumber('ff',16),tonumber('x'),tonumber('0x10'),tonumber(' 5 ')}
return {type(1),type(''),type({}),type(nil),type(print),type(true)}
return type()
return tostring()
return {pcall(string.rep)}
return {next({}),next({5})}
return {next({5})}
return rawequal(KEYS,KEYS)
return {rawget({a=1},'a')}
return {rawget(1,'a')}
return {pcall(rawset,{},nil,1)}
return {pcall(setmetatable,{},1)}
return {pcall(setmetatable,1,{})}
return {pcall(getmetatable)}
return {pcall(pairs)}
return {pcall(pairs,nil)}
return {pcall(ipairs,nil)}
for k,v in pairs(nil) do end
for k,v in ipairs('x') do end
local t=setmetatable({},{__metatable='locked'}) return getmetatable(t)
local t=setmetatable({},{__metatable='locked'}) setmetatable(t,{})
local t=setmetatable({},{__call=function(self,a) return a*2 end}) return t(21)
local t=setmetatable({},{__tostring=function() return 'me' end}) return tostring(t)
local t=setmetatable({},{__index=table}) t:insert(5) return t
local co=coroutine.create(function(a) local b=coroutine.yield(a+1) return b*2 end) local _,x=coroutine.resume(co,1) local _,y=coroutine.resume(co,10) return {x,y,coroutine.status(co)}
local f=coroutine.wrap(function() redis.call('set','cw','1') coroutine.yield(redis.call('get','cw')) end) return f()
return {pcall(coroutine.yield,1)}
coroutine.yield(1)
return assert(false)
return assert(nil,'msg')
assert(false,'msg')
assert(false)
return assert(1,2)
local t={} t.x.y=1
local t={} return t.x.y
local t={} t()
return 'a'+1
return '10'+1
return 'a'..{}
return {} < {}
return 1 < 'x'
return #5
return -{}
goto x
return 1 return 2
local x <const> = 5
return 0x10
return 10 // 3
return 10 % 3
return 2^10
return [[long]]
return "a\\065b"
return 'unclosed
for i=1,10,0 do end return 'x'
local a = {n=1, [2]='x', 'y'} return a
redis.call('set','x','1') redis.call('nosuch')
return redis.call('object','encoding','x')
return redis.call('dbsize') > 0
return redis.call('select',1)
return redis.call('select',99)
redis.call('select',1) redis.call('set','only1','v') redis.call('select',0) return redis.call('exists','only1')
return redis.call('type','l')
return redis.call('ping')
return redis.call('PING','x')
return redis.call('lrange','l',0,-1)
return redis.call('mget','a','nosuch','l')
return redis.call('xadd','st','1-1','a','b')
return redis.call('xrange','st','-','+')
return redis.call('sort','l','alpha')
return redis.call('watch','k')
return redis.call('script','load','return 1')
return redis.call('debug','sleep',0)
return redis.call('command','count') > 10
return redis.call('memory','usage','a') > 0
return redis.call('hello')
return redis.call('auth','x')
return redis.call('quit')
return redis.call('reset')
return redis.call('watch','a')
return redis.call('lastsave') > 0
return redis.call('slowlog','len') >= 0
return redis.call('pubsub','channels')
return redis.call('save')
return redis.call('flushall')
return redis.call('swapdb',0,1)
return redis.call(1)
return redis.call({})
return redis.call()
return redis.call('set','k\\0x','v\\0w')
return redis.call('get','k\\0x')
return 'a\\0b'
return #'a\\0b'
return redis.call('set',KEYS[1],ARGV[1],'EX','100')
return redis.call('ttl',KEYS[1]) > 90
return cjson.encode({1,2,{a=1.5}})
return cjson.encode({})
return cjson.encode({a={}})
return cjson.encode('a"b\\\\c/d\\n\\1\\127é')
return cjson.encode(1e20)
return cjson.encode(0.1)
return cjson.encode(1/0)
return cjson.encode(function() end)
return cjson.encode({[1]=1,[20]=2})
return cjson.encode({[1]=1,[3]=2})
return cjson.encode({[1.5]=1})
return cjson.encode({[true]=1})
return cjson.encode(nil)
return cjson.encode()
return cjson.encode(1,2)
return cjson.encode(cjson.null)
return cjson.encode({a=cjson.null})
return cjson.decode('[1,2,3]')
return cjson.decode('{"a":1}').a
return cjson.decode('{"a":[1,{"b":null}]}').a[2].b == cjson.null
return cjson.decode('"\\\\u00e9\\\\ud83d\\\\ude00\\\\n"')
return cjson.decode('"\\\\ud83d"')
return cjson.decode('"\\\\x"')
return cjson.decode('"abc')
return cjson.decode('[1,]')
return cjson.decode('{"a"}')
return cjson.decode('{"a":1,}')
return cjson.decode('{a:1}')
return cjson.decode('[1 2]')
return cjson.decode('{"a":1 "b":2}')
return cjson.decode('')
return cjson.decode('  ')
return cjson.decode('nul')
return cjson.decode('null') == cjson.null
return cjson.decode('true')
return cjson.decode('1 2')
return tostring(cjson.decode('0x10'))
return cjson.encode(cjson.decode('[9007199254740991,9007199254740993,12e2,-0,007,1.,0.0001,0.00001,1234567.1234567,12345678.1234567]'))
return cjson.decode('12x')
return tostring(cjson.decode('nan'))
return tostring(cjson.decode('-inf'))
return tostring(cjson.decode('+5'))
return tostring(cjson.decode('1.5e3'))
return tostring(cjson.decode('.5'))
return tostring(cjson.decode('01'))
return tostring(cjson.decode('-'))
return cjson.decode(5)
return cjson.decode(nil)
return cjson.decode({})
return cjson._VERSION
return cjson._NAME
return cjson.encode_max_depth(5)
return {pcall(cjson.encode,{{{{{{1}}}}}})}
return cjson.encode_max_depth(1000)
return cjson.decode_max_depth(0)
return {cjson.encode_sparse_array()}
return {cjson.encode_sparse_array(true)}
return cjson.encode({[1]=1,[200]=2})
return {cjson.encode_sparse_array(false)}
return cjson.encode_number_precision(3)
return cjson.encode(3.14159)
return cjson.encode_number_precision(14)
return cjson.encode_number_precision(15)
return cjson.encode_invalid_numbers('null')
return cjson.encode({0/0,1/0})
return cjson.encode_invalid_numbers(true)
return cjson.encode({1/0,-1/0})
return cjson.encode_invalid_numbers(false)
return cjson.encode_invalid_numbers('x')
return cjson.encode_keep_buffer()
return {cjson.decode_invalid_numbers()}
return cjson.new().encode({1})
local t={} t[1]=t return {pcall(cjson.encode,t)}
return cmsgpack.pack(1)
return cmsgpack.pack(1,-1,127,128,255,256,65535,65536,4294967295,4294967296,-32,-33,-128,-129,-32768,-32769,-2147483648,-2147483649,1.5,0.1,1/0,'a',true,false,nil)
return cmsgpack.pack({1,2,3})
return cmsgpack.pack({a=1})
return cmsgpack.pack({})
return cmsgpack.pack({[1]=1,[3]=3})
return cmsgpack.pack(string.rep('x',31),string.rep('y',32),string.rep('z',300))
return #cmsgpack.pack(string.rep('z',70000))
return cmsgpack.pack()
return cmsgpack.pack(function() end)
return {cmsgpack.unpack(cmsgpack.pack(1,'a',{1,2},true))}
return cmsgpack.unpack(cmsgpack.pack({a=5})).a
return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3))}
return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3),2)}
return {cmsgpack.unpack_limit(cmsgpack.pack(1,2,3),2)}
return {cmsgpack.unpack_limit(cmsgpack.pack(1,2,3),2,1)}
return {cmsgpack.unpack('\\193')}
return {cmsgpack.unpack('\\217')}
return {cmsgpack.unpack('\\146\\1')}
return cmsgpack.unpack(nil)
return {cmsgpack.unpack('')}
return {cmsgpack.unpack_one('\\1',5)}
return {cmsgpack.unpack_limit('\\1',-1)}
local t={} for i=1,20 do t={t} end return cmsgpack.pack(t)
return cmsgpack._VERSION
return struct.pack('HH',1,2)
return struct.pack('>HH',1,2)
return struct.pack('<i4>i4',1,2)
return struct.pack('bBhHlLi',-1,255,-2,65535,-3,4,-5)
return struct.pack('fd',1.5,2.5)
return struct.pack('>fd',1.5,2.5)
return struct.pack('s','hello')
return struct.pack('c3','hello')
return struct.pack('c0','hello')
return struct.pack('c9','hello')
return struct.pack('!4bi',1,2)
return struct.pack('!3b',1)
return struct.pack('q',1)
return struct.pack('i33',1)
return struct.pack('i3',1)
return struct.pack('H')
return struct.pack()
return struct.pack('x')
return {struct.unpack('HH',struct.pack('HH',1,2))}
return {struct.unpack('>bBhHlLi',struct.pack('>bBhHlLi',-1,255,-2,65535,-3,4,-5))}
return {struct.unpack('s','abc\\0def')}
return {struct.unpack('s','abc')}
return {struct.unpack('bc0','\\3abcdef')}
return {struct.unpack('c0','abc')}
return {struct.unpack('H','a')}
return {struct.unpack('b','abc',2)}
return {struct.unpack('b','abc',0)}
return {struct.unpack('b','abc',9)}
return struct.size('HHi4d')
return struct.size('!8bd')
return struct.size('s')
return struct.size('c0')
return struct.size('i99999999999')
redis.call('sadd','sorted','b','a','d','c') return redis.call('sort','sorted','by','nosort')
`
  .trim()
  .split("\n");
