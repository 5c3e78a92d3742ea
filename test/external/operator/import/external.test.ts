import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { backupUpload } from "#/operator/backup/backup-upload-command.ts";
import { withExternal } from "#/operator/resources/jobs/external-access.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { etcdBinary } from "#/test/support/members/etcd-binaries.ts";
import { startEtcd, createServer } from "#/test/support/members/start-members.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

test("a backup of an external etcd authenticates, reports a rejected login, and reports writes made after the snapshot", async () => {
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
    const destination = {
      store: `file://${folder}/store`,
      key: `ns/shop/external/${backup}/snapshot.db`,
      backup,
      clusterUid: "external",
    };
    const flags = {
      ...destination,
      endpoints: [etcd.clientUrl],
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
  const writeDuringUpload = (line) => line.startsWith("storing") && etcd.etcdctl("--user=root:secret", "put", "b", "2");
  expect(await upload("busy", root, writeDuringUpload)).toMatchObject({ ok: true, revision: 2, sourceRevision: 3 });
});

test("a backup of an etcd with --auto-tls succeeds only with that etcd's certificate and a matching server name, or with verification disabled", async () => {
  const [folder, store] = [tempFolder(), tempFolder()];
  const [port] = await freePorts(1);
  const etcd = await createServer([etcdBinary("etcd")], join(folder, "data"));
  // The generated certificate lists only the address on which etcd listens.
  etcd.start("--auto-tls", `--listen-client-urls=${etcd.clientUrl},https://127.0.0.1:${port}`);
  await etcd.ready();
  copyFileSync(join(folder, "data/fixtures/client/cert.pem"), join(folder, "ca.crt"));
  const upload = (backup, external, ...flags) => {
    const { args } = withExternal({ args: [], volumes: [], volumeMounts: [] }, { passwordKey: "p", ...external });
    const destination = [`--store=file://${store}`, `--key=ns/x/external/${backup}/snapshot.db`, `--backup=${backup}`];
    const source = ["--cluster-uid=external", `--endpoint=https://localhost:${port}`, `--work-folder=${folder}`];
    const program = join(repositoryRoot, "dist/bin/kvorum-operator");
    const { stdout } = spawnSync(program, ["backup-upload", ...destination, ...source, ...args, ...flags], {
      encoding: "utf8",
    });
    return JSON.parse(stdout.trim().split("\n").at(-1));
  };
  const refusal = { code: "CertificateRefused", retryable: false, message: expect.stringContaining("tlsServerName") };
  expect(upload("unknown-ca", {}).error).toMatchObject(refusal);
  expect(upload("other-name", {}, `--tls-folder=${folder}`).error).toMatchObject(refusal);
  const success = { ok: true, revision: 1, sourceRevision: 1 };
  expect(upload("named", { tlsServerName: "127.0.0.1" }, `--tls-folder=${folder}`)).toMatchObject(success);
  expect(upload("unverified", { insecureSkipTLSVerify: true })).toMatchObject(success);
});
