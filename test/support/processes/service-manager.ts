import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { expect, onTestFinished } from "vitest";

/** A Python script that listens on a notification socket as systemd does, and prints each message. */
const PROGRAM = `
import socket, sys
place = sys.argv[1]
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.bind("\\0" + place[1:] if place.startswith("@") else place)
print("listens", flush=True)
while True: print(listener.recv(4096).decode(), flush=True)
`;

/**
 * Simulates systemd for one test. `address` has the format of NOTIFY_SOCKET. Returns a function that reads the next
 * message.
 */
export async function serviceManager(address: string): Promise<() => Promise<string | undefined>> {
  // The listener is written in Python, because Node does not support Unix datagram sockets.
  const manager = spawn("python3", ["-c", PROGRAM, address], { stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void manager.kill());
  const lines = createInterface(manager.stdout)[Symbol.asyncIterator]();
  const next = async (): Promise<string | undefined> => (await lines.next()).value;
  expect(await next()).toBe("listens");
  return next;
}
