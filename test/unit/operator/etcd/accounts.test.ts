import { expect, onTestFinished, test } from "vitest";
import { changeAccount, readAccount } from "../../../../operator/etcd/accounts.ts";
import { disableAuth, enableAuth, isAuthEnabled } from "../../../../operator/etcd/authentication.ts";
import { keyPermissions } from "../../../../operator/etcd/key-permissions.ts";
import type { AccountChange } from "../../../../operator/types/user/user-account.ts";
import { AuthStore } from "../../../../server/auth/auth-store.ts";
import { WriteBuffer } from "../../../../server/backend/write-buffer.ts";
import { Client } from "../../../../server/client/client.ts";
import { authAnswers } from "../../../support/auth-answers.ts";
import { fakeEtcd } from "../../../support/fake-etcd.ts";

const NAMES = { user: "client of x", role: "kvorum.io/etcduser/shop" };
const SHOP_KEYS = { access: "ReadWrite", prefix: "/shop/" } as const;
const PERMISSIONS = keyPermissions([SHOP_KEYS, { access: "Read", key: "/motd" }]);
const DONE = { ok: true, value: undefined };
const NOTHING = { ok: true, value: { permissions: undefined, roles: undefined } };

async function connect(): Promise<Client> {
  const { endpoint } = await fakeEtcd({ auth: authAnswers(new AuthStore(new WriteBuffer())) as never });
  const client = new Client({ endpoints: [endpoint] });
  onTestFinished(() => client.close());
  return client;
}

test("user and role are made, changed and deleted, and every change may be made twice", async () => {
  const client = await connect();
  const change = (...changes: readonly AccountChange[]) => changeAccount(client, NAMES, [...changes, ...changes]);
  expect(await readAccount(client, NAMES)).toEqual(NOTHING);
  const grants = PERMISSIONS.map((permission) => ({ kind: "Grant", permission }) as const);
  const gift = { kind: "GiveRole", role: NAMES.role } as const;
  expect(await change({ kind: "AddRole" }, ...grants, { kind: "AddUser" }, gift)).toEqual(DONE);
  const account = { permissions: PERMISSIONS.toReversed(), roles: [NAMES.role] };
  expect(await readAccount(client, NAMES)).toEqual({ ok: true, value: account });

  expect(await change({ kind: "GiveRole", role: "nobody's" })).toMatchObject({ failure: { kind: "NotFound" } });
  const taken = keyPermissions([SHOP_KEYS]).map((permission) => ({ kind: "Revoke", permission }) as const);
  expect(await change(...taken, { kind: "TakeRole", role: NAMES.role })).toEqual(DONE);
  expect(await readAccount(client, NAMES)).toEqual({
    ok: true,
    value: { permissions: keyPermissions([{ access: "Read", key: "/motd" }]), roles: [] },
  });
  expect(await change({ kind: "DeleteUser" }, { kind: "DeleteRole" })).toEqual(DONE);
  expect(await readAccount(client, NAMES)).toEqual(NOTHING);
});

test("authentication goes on with a user root, and off again, and both may be asked for twice", async () => {
  const client = await connect();
  for (const [turn, isOn] of [
    [enableAuth, true],
    [disableAuth, false],
  ] as const) {
    for (let time = 0; time < 2; time++) expect(await turn(client)).toEqual(DONE);
    expect(await isAuthEnabled(client)).toEqual({ ok: true, value: isOn });
  }
});

test("spec.permissions are what etcd keeps: one permission for the same keys", () => {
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
