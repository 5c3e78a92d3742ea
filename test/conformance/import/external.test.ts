import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { backupUpload } from "../../../operator/backup/backup-upload-command.ts";
import { startEtcd } from "../../support/etcd-binaries.ts";
import { tempFolder } from "../../support/temp-folder.ts";

test("a backup of etcd logs in, names a refused login, and reports the writes that it lacks", async () => {
  const folder = tempFolder();
  mkdirSync(join(folder, "store"));
  writeFileSync(join(folder, "result"), "");
  const etcd = await startEtcd(join(folder, "data"), "--bcrypt-cost=4");
  etcd.etcdctl("put", "a", "1");
  for (const user of ["root:secret", "app:other"]) etcd.etcdctl("user", "add", user);
  etcd.etcdctl("user", "grant-role", "root", "root");
  etcd.etcdctl("auth", "enable");
  const upload = async (backup, user, onLine = () => {}) => {
    const lines = [];
    const place = {
      store: `file://${folder}/store`,
      key: `ns/shop/external/${backup}/snapshot.db`,
      backup,
      clusterUid: "external",
    };
    const flags = {
      ...place,
      endpoints: [etcd.endpoint],
      clusterId: "",
      peerPort: 0,
      external: true,
      user,
      workFolder: folder,
    };
    await backupUpload(flags, {
      log: (line) => onLine(line, lines.push(line)),
      resultFile: join(folder, "result"),
    });
    return JSON.parse(lines.at(-1));
  };
  for (const user of [undefined, { name: "root", password: "wrong" }, { name: "app", password: "other" }])
    expect((await upload("refused", user)).error).toMatchObject({ code: "LoginRefused", retryable: false });
  const root = { name: "root", password: "secret" };
  expect(await upload("quiet", root)).toMatchObject({ ok: true, revision: 2, sourceRevision: 2 });
  const write = (line) => line.startsWith("storing") && etcd.etcdctl("--user=root:secret", "put", "b", "2");
  expect(await upload("busy", root, write)).toMatchObject({ ok: true, revision: 2, sourceRevision: 3 });
});
