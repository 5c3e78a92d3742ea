import { expect, onTestFinished, test } from "vitest";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";

async function listen(port: number, reusePort: boolean): Promise<SharedListener> {
  const ignored = { guard: strictGuard, http1: () => undefined, http2: () => undefined, onRejected: () => undefined };
  const listener = new SharedListener(ignored, undefined);
  await listener.listen({ host: "127.0.0.1", port, reusePort });
  onTestFinished(() => {
    listener.stopAccepting();
  });
  return listener;
}

test("two listeners can share a port only if both set reusePort", async () => {
  const shared = await listen(0, true);
  expect((await listen(shared.port(), true)).port()).toBe(shared.port());
  await expect(listen(shared.port(), false)).rejects.toThrow("EADDRINUSE: address already in use");
});
