;; What Lua's module and the bridge need, and AssemblyScript cannot express: a second memory, and exceptions.
(module
  ;; Lua's memory is the first one, because the runtime checks accesses to that one at no cost.
  (import "host" "memory" (memory $lua 321 32768))
  (import "engine" "memory" (memory $engine 1 65536))
  (import "api" "__indirect_function_table" (table $functions 1 funcref))
  (tag $jump)

  ;; Imports of Lua's module, which Emscripten would provide in JavaScript.
  (export "memory" (memory $lua))
  (func (export "_emscripten_throw_longjmp")
    (throw $jump))

  ;; Imports of the bridge: see env.ts.
  (func (export "tryCall") (param $fn i32) (param $state i32) (param $data i32)
    (block $jumped
      (try_table (catch $jump $jumped)
        (call_indirect $functions (param i32 i32) (local.get $state) (local.get $data) (local.get $fn)))))

  (func (export "engineByte") (param $at i32) (result i32)
    (i32.load8_u $engine (local.get $at)))
  (func (export "engineWord") (param $at i32) (result i32)
    (i32.load $engine (local.get $at)))
  (func (export "setEngineWord") (param $at i32) (param $value i32)
    (i32.store $engine (local.get $at) (local.get $value)))

  ;; `memory.copy` is a call into the runtime, so short texts are moved as two words. Their 16 bytes must exist: a
  ;; text of the engine may lie at the end of the last page.
  (func (export "copyFromEngine") (param $to i32) (param $from i32) (param $length i32)
    (if (i32.and
          (i32.le_u (local.get $length) (i32.const 16))
          (i32.le_u (i32.and (local.get $from) (i32.const 0xffff)) (i32.const 0xfff0)))
      (then
        (i64.store $lua (local.get $to) (i64.load $engine (local.get $from)))
        (i64.store $lua offset=8 (local.get $to) (i64.load $engine offset=8 (local.get $from))))
      (else (memory.copy $lua $engine (local.get $to) (local.get $from) (local.get $length)))))
  (func (export "copyToEngine") (param $to i32) (param $from i32) (param $length i32)
    (if (i32.le_u (local.get $length) (i32.const 16))
      (then
        (i64.store $engine (local.get $to) (i64.load $lua (local.get $from)))
        (i64.store $engine offset=8 (local.get $to) (i64.load $lua offset=8 (local.get $from))))
      (else (memory.copy $engine $lua (local.get $to) (local.get $from) (local.get $length))))))
