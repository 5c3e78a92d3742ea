import { endianness } from "node:os";

// Linux's values.
const AF_UNIX = 1;
const SOCK_DGRAM = 2;

const SIGNATURES = {
  socket: { arguments: ["i32", "i32", "i32"], return: "i32" },
  sendto: { arguments: ["i32", "buffer", "u64", "i32", "buffer", "u32"], return: "i64" },
  close: { arguments: ["i32"], return: "i32" },
} as const;

/**
 * Sends one message to a Unix datagram socket, or throws. A path that starts with `@` is an abstract name. Node has no
 * such sockets, so this calls the C library.
 */
export function sendDatagram(path: string, text: string): void {
  using libc = process.getBuiltinModule("node:ffi").dlopen(null, SIGNATURES);
  const { socket, sendto, close } = libc.functions;
  const [message, address] = [Buffer.from(text), Buffer.from(`\0\0${path.replace(/^@/, "\0")}`)];
  address[`writeUInt16${endianness()}`](AF_UNIX);
  const descriptor = socket(AF_UNIX, SOCK_DGRAM, 0);
  if (descriptor < 0) throw new Error("cannot create a Unix socket: allow AF_UNIX in RestrictAddressFamilies");
  const sentBytes = sendto(descriptor, message, BigInt(message.length), 0, address, address.length);
  close(descriptor);
  if (sentBytes < 0n)
    throw new Error(`cannot send to ${path}: check that it exists, and that this user may write to it`);
}
