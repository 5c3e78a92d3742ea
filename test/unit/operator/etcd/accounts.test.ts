import { expect, onTestFinished, test } from "vitest";
import { changeAccount, readAccount } from "#/operator/etcd/accounts.ts";
import { disableAuth, enableAuth, isAuthEnabled } from "#/operator/etcd/authentication.ts";
import { keyPermissions } from "#/operator/etcd/key-permissions.ts";
import type { AccountChange } from "#/operator/types/user/user-account.ts";
import { AuthStore } from "#/server/state/auth/auth-store.ts";
import { WriteBuffer } from "#/server/storage/backend/write-buffer.ts";
import { Client } from "#/server/client/client.ts";
import { authHandlers } from "#/test/support/operator/auth-handlers.ts";
import { fakeEtcd } from "#/test/support/operator/fake-etcd.ts";

const NAMES = { user: "client of x", role: "kvorum.io/etcduser/shop" };
const SHOP_KEYS = { access: "ReadWrite", prefix: "/shop/" } as const;
const PERMISSIONS = keyPermissions([SHOP_KEYS, { access: "Read", key: "/motd" }]);
const SUCCESS = { ok: true, value: undefined };
const NO_ACCOUNT = { ok: true, value: { permissions: undefined, roles: undefined } };

async function connect(): Promise<Client> {
  const { endpoint } = await fakeEtcd({ auth: authHandlers(new AuthStore(new WriteBuffer())) as never });
  const client = new Client({ endpoints: [endpoint] });
  onTestFinished(() => client.close());
  return client;
}

test("creates, changes and deletes a user and its role, and every change is idempotent", async () => {
  const client = await connect();
  const change = (...changes: readonly AccountChange[]) => changeAccount(client, NAMES, [...changes, ...changes]);
  expect(await readAccount(client, NAMES)).toEqual(NO_ACCOUNT);
  const grants = PERMISSIONS.map((permission) => ({ kind: "Grant", permission }) as const);
  const grantRole = { kind: "GrantRole", role: NAMES.role } as const;
  expect(await change({ kind: "AddRole" }, ...grants, { kind: "AddUser" }, grantRole)).toEqual(SUCCESS);
  const account = { permissions: PERMISSIONS.toReversed(), roles: [NAMES.role] };
  expect(await readAccount(client, NAMES)).toEqual({ ok: true, value: account });

  expect(await change({ kind: "GrantRole", role: "nobody's" })).toMatchObject({ failure: { kind: "NotFound" } });
  const revocations = keyPermissions([SHOP_KEYS]).map((permission) => ({ kind: "Revoke", permission }) as const);
  expect(await change(...revocations, { kind: "RevokeRole", role: NAMES.role })).toEqual(SUCCESS);
  expect(await readAccount(client, NAMES)).toEqual({
    ok: true,
    value: { permissions: keyPermissions([{ access: "Read", key: "/motd" }]), roles: [] },
  });
  expect(await change({ kind: "DeleteUser" }, { kind: "DeleteRole" })).toEqual(SUCCESS);
  expect(await readAccount(client, NAMES)).toEqual(NO_ACCOUNT);
});

test("enabling and disabling authentication are both idempotent", async () => {
  const client = await connect();
  for (const [setAuth, isEnabled] of [
    [enableAuth, true],
    [disableAuth, false],
  ] as const) {
    for (let attempt = 0; attempt < 2; attempt++) expect(await setAuth(client)).toEqual(SUCCESS);
    expect(await isAuthEnabled(client)).toEqual({ ok: true, value: isEnabled });
  }
});

test("converts spec.permissions to etcd's representation, with one permission for each key range", () => {
  expect(
    keyPermissions([
      { access: "Read", key: "a" },
      { access: "Write", key: "a" },
      { access: "Read", prefix: "a" },
      { access: "Read", range: { from: "a", to: "c" } },
      { access: "ReadWrite", everything: true },
    ]),
  ).toEqual([
    { access: "ReadWrite", key: "61", rangeEnd: "" },
    { access: "Read", key: "61", rangeEnd: "62" },
    { access: "Read", key: "61", rangeEnd: "63" },
    { access: "ReadWrite", key: "00", rangeEnd: "00" },
  ]);
});
