/**
 * Opens outgoing connections on our own epoll loop rather than the runtime's. It is used for links that carry the
 * commands of clients or of a primary.
 */
import { FFIType } from "bun:ffi";
import { assert } from "../../base/assert.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { tlsHandshakeSecondsMax } from "../../base/limits.ts";
import type { LazyReading } from "../../node/replication/primary-stream.ts";
import { channelOf } from "../../tls/runtime-socket.ts";
import type { OpenSession } from "../../tls/session.ts";
import { TlsStream } from "../../tls/stream.ts";
import type { ClientSocketEvents } from "../net/client-socket.ts";
import {
  type Dial,
  type DialEvents,
  type Dialed,
  type DialTarget,
  dialInRuntime,
  resetText,
} from "../net/dial.ts";
import { errorNumberText } from "../system-error.ts";
import { systemFunctionsOnDemand } from "../system-library.ts";
import { LazyInput } from "./lazy-input.ts";
import type { PolledLoop } from "./loop.ts";
import { PolledSocket } from "./socket.ts";
import {
  AF_INET,
  AF_INET6,
  EpollEvent,
  Errno,
  SOCK_CLOEXEC,
  SOCK_NONBLOCK,
} from "./system-calls.ts";

const SOCK_STREAM = 1;

const { i32, ptr: pointer } = FFIType;
const loadFunctions = systemFunctionsOnDemand({
  socket: { args: [i32, i32, i32], returns: i32 },
  bind: { args: [i32, pointer, i32], returns: i32 },
  connect: { args: [i32, pointer, i32], returns: i32 },
  inet_pton: { args: [i32, pointer, pointer], returns: i32 },
});

function library(): NonNullable<ReturnType<typeof loadFunctions>> {
  const functions = loadFunctions();
  assert(functions !== undefined, "where our own loop runs, the C library can be called");
  return functions;
}

/** With `waitsForScripts`, nothing is read while a long script runs. */
export function dialIn(loop: PolledLoop, waitsForScripts = false): Dial {
  const acceptsInput = waitsForScripts ? (): boolean => !loop.isDuringScript : undefined;
  return async (target, given) => {
    // `inet_pton` knows no zones, as in fe80::1%eth0.
    if (target.address.includes("%")) return await dialInRuntime(target, given);
    const events = { ...given, acceptsInput };
    const fd = await connect(loop, target, events);
    const socket = new PolledSocket(loop, fd);
    const local = loop.system.localName(fd);
    const dialed: Dialed = {
      channel: socket,
      options: socket,
      fileDescriptor: fd,
      remote: target,
      local,
      readLazily: (reading) => readLazily(loop, socket, reading, target.tls !== undefined),
    };
    if (target.tls !== undefined) secure(loop, socket, target.tls, dialed, events);
    else if (socket.open({ ...events, onClose: () => events.onClose(resetText) })) {
      events.onOpen(dialed);
    }
    return events.onAbortable(() => socket.end());
  };
}

function readLazily(
  loop: PolledLoop,
  socket: PolledSocket,
  reading: LazyReading | undefined,
  usesTls: boolean,
): void {
  if (socket.isClosed) return;
  loop.lazy =
    reading &&
    new LazyInput(loop.system, socket, reading, usesTls, (descriptor) =>
      loop.readAsleep(descriptor, reading.bytesMax),
    );
  if (reading !== undefined) return;
  loop.system.setLowWater(socket.fd, 1);
  // Older kernels do not report the input that was below the mark.
  loop.soon(() => socket.onReady(EpollEvent.In));
}

/** Returns the descriptor when the connection is made. After an abort, the promise is rejected. */
function connect(loop: PolledLoop, target: DialTarget, events: DialEvents): Promise<number> {
  const { system } = loop;
  const family = target.address.includes(":") ? AF_INET6 : AF_INET;
  const remote = socketName(family, target.address, target.port);
  const source = socketName(family, target.sourceAddress, 0);
  return new Promise((resolve, reject) => {
    if (remote === undefined) throw new Error(errorNumberText(Errno.EINVAL));
    const fd = library().socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) throw failure(system.errno);
    let isPending = true;
    const finish = (errno: number): void => {
      if (!isPending) return;
      isPending = false;
      loop.unwatch(fd);
      if (errno === 0) resolve(fd);
      else {
        system.close(fd);
        reject(failure(errno));
      }
    };
    // If the source address cannot be used, the system chooses one, as with Redis.
    if (source !== undefined) library().bind(fd, source, source.length);
    // A repeated call returns the outcome of the first. An event alone proves nothing: it may be from the descriptor's
    // last use.
    const attempt = (): number => {
      const errno = library().connect(fd, remote, remote.length) === 0 ? 0 : system.errno;
      if (errno !== Errno.EINPROGRESS && errno !== Errno.EALREADY) finish(errno);
      return 0;
    };
    attempt();
    if (isPending && !loop.watch(fd, EpollEvent.Out, { activeIn: 0, onReady: attempt })) {
      finish(system.errno);
    }
    events.onAbortable(() => finish(Errno.ECONNABORTED));
  });
}

function failure(errno: number): Error {
  return new Error(errorNumberText(errno));
}

/** Returns a `sockaddr_in` or `sockaddr_in6`; undefined if the text is no address of that family. */
function socketName(family: number, address: string, port: number): Uint8Array | undefined {
  const name = new Uint8Array(family === AF_INET ? 16 : 28);
  name.set([family, 0, port >> 8, port]);
  const addressBytes = name.subarray(family === AF_INET ? 4 : 8);
  return library().inet_pton(family, latin1(`${address}\0`), addressBytes) === 1 ? name : undefined;
}

function secure(
  loop: PolledLoop,
  socket: PolledSocket,
  openSession: OpenSession,
  dialed: Dialed,
  events: DialEvents & Pick<ClientSocketEvents, "acceptsInput">,
): void {
  const stream: TlsStream = new TlsStream(openSession, socket, {
    onEstablished: () => events.onOpen({ ...dialed, channel: channelOf(stream) }),
    onData: events.onData,
    onDrain: events.onDrain,
    onFault: events.onClose,
  });
  const isWatched = socket.open({
    acceptsInput: events.acceptsInput,
    onData: (bytes) => stream.receive(bytes),
    onDrain: () => stream.onTransportDrain(),
    onClose: () => {
      stream.onTransportClose();
      events.onClose(stream.isEstablished ? resetText : "connection closed in the TLS handshake");
    },
  });
  if (!isWatched) return;
  socket.setNoDelay(true);
  loop.after(tlsHandshakeSecondsMax * 1000, () => {
    if (!stream.isEstablished) stream.onSessionEnd("no answer in the TLS handshake");
  });
  // The built-in library starts a session there.
  loop.yieldToRuntime();
  stream.begin();
}
