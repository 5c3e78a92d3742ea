import { once } from "node:events";
import { connect, createServer } from "node:net";
import { freePorts } from "#/test/support/network/free-ports.ts";

/** Forwards TCP connections to a port on loopback, and delays each chunk in both directions. */
export async function delayingProxy(stack: AsyncDisposableStack, targetPort: number, delayMs: number): Promise<number> {
  const [port] = await freePorts(1);
  const server = createServer({ noDelay: true }, (client) => {
    const target = connect({ port: targetPort, host: "127.0.0.1", noDelay: true });
    for (const [from, to] of [
      [client, target],
      [target, client],
    ]) {
      from.on("data", (chunk) => setTimeout(() => to.write(chunk), delayMs));
      from.on("error", () => undefined).once("close", () => setTimeout(() => to.destroy(), delayMs));
    }
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  stack.defer(() => void server.close());
  return port;
}
