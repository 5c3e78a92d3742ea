import { expect, test } from "vitest";
import { Login } from "#/server/client/login.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";

const EXPIRED = new RpcError(Code.UNAUTHENTICATED, "etcdserver: invalid auth token");
const OLD_AUTH_REVISION = new RpcError(Code.INVALID_ARGUMENT, "etcdserver: revision of auth store is old");

function countingLogin() {
  let logins = 0;
  return { login: new Login(async () => `token ${String(++logins)}`), logins: () => logins };
}

test("concurrent calls share one login, and later calls reuse its token", async () => {
  const { login, logins } = countingLogin();
  const tokens = await Promise.all([1, 2, 3].map(() => login.call(async (metadata) => metadata["token"])));
  expect(tokens).toEqual(["token 1", "token 1", "token 1"]);
  expect(await login.call(async (metadata) => metadata["token"])).toBe("token 1");
  expect(logins()).toBe(1);
  expect(login.metadata).toEqual({ token: "token 1" });
});

test.each([EXPIRED, OLD_AUTH_REVISION])(
  "a call whose token is rejected (%s) is retried once with a new token",
  async (error) => {
    const { login } = countingLogin();
    const tokens: string[] = [];
    const result = await login.call(async ({ token = "" }) => {
      tokens.push(token);
      if (token === "token 1") throw error;
      return "done";
    });
    expect([result, tokens]).toEqual(["done", ["token 1", "token 2"]]);
  },
);

test("concurrent calls whose token is rejected share one new login", async () => {
  const { login, logins } = countingLogin();
  const call = () =>
    login.call(async ({ token = "" }) => {
      await Promise.resolve();
      if (token === "token 1") throw EXPIRED;
      return token;
    });
  expect(await Promise.all([call(), call(), call()])).toEqual(["token 2", "token 2", "token 2"]);
  expect(logins()).toBe(2);
});

test("a second token rejection and any other error are passed to the caller", async () => {
  const { login } = countingLogin();
  await expect(login.call(() => Promise.reject(EXPIRED))).rejects.toBe(EXPIRED);
  const denied = new RpcError(Code.PERMISSION_DENIED, "etcdserver: permission denied");
  await expect(login.call(() => Promise.reject(denied))).rejects.toBe(denied);
});

test("the next call retries a failed login", async () => {
  let attempts = 0;
  const login = new Login(async () => {
    if (++attempts === 1) throw new RpcError(Code.UNAVAILABLE, "away");
    return "token";
  });
  await expect(login.call(async () => "never")).rejects.toThrow("away");
  expect(await login.call(async (metadata) => metadata)).toEqual({ token: "token" });
});

test("without a user, sends no token and does not retry an invalid-token error", async () => {
  const login = new Login(undefined);
  expect(await login.call(async (metadata) => metadata)).toEqual({});
  let calls = 0;
  const rejected = login.call(() => {
    calls++;
    return Promise.reject(EXPIRED);
  });
  await expect(rejected).rejects.toBe(EXPIRED);
  expect(calls).toBe(1);
});

test("a client that authenticates by certificate retries once if the auth revision is stale", async () => {
  let calls = 0;
  const result = new Login(undefined).call(async () => {
    if (++calls === 1) throw OLD_AUTH_REVISION;
    return "done";
  });
  expect(await result).toBe("done");
});

test("a user's calls succeed while authentication is disabled, and after it is enabled", async () => {
  let isEnabled = false;
  const login = new Login(async () => {
    if (isEnabled) return "token";
    throw new RpcError(Code.FAILED_PRECONDITION, "etcdserver: authentication is not enabled");
  });
  expect(await login.call(async (metadata) => metadata)).toEqual({});
  const result = login.call(async ({ token }) => {
    isEnabled = true;
    if (token === undefined) throw new RpcError(Code.INVALID_ARGUMENT, "etcdserver: user name is empty");
    return token;
  });
  expect(await result).toBe("token");
});

test("a stream that opens after a login carries a token, although another call has discarded it meanwhile", async () => {
  const { login } = countingLogin();
  for (const token of ["token 1", "token 2"]) {
    const loggingIn = login.ensureLoggedIn();
    login.discardToken();
    await loggingIn;
    expect(login.metadata).toEqual({ token });
  }
  await login.ensureLoggedIn();
  login.discardToken();
  expect(login.metadata).toEqual({ token: "token 3" });
});
