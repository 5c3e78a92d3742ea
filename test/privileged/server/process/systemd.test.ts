import { expect, test } from "vitest";
import { releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { pageCommands } from "#/test/support/docs/page-commands.ts";
import { systemdMachine } from "#/test/support/processes/systemd-machine.ts";

const PAGE = "docs/server/replace-etcd.md";
/** The machine has no other units that this one could wait for. */
const UNIT = `[Unit]
DefaultDependencies=no
[Service]
Type=notify
User=etcd
ExecStart=/usr/local/bin/etcd --config-file /etc/etcd/etcd.yaml
StandardOutput=append:/run/etcd.log
`;

test("the page's commands move a unit of the real systemd to Kvorum and back", { timeout: 300_000 }, async () => {
  const run = await systemdMachine();
  // The unit's user may be unable to reach the checkout where it is. npm installs the command as such a link.
  await run(`mkdir -p /run/kvorum /etc/etcd
    id etcd || useradd --system --no-create-home --no-log-init etcd
    mount --rbind ${repositoryRoot} /run/kvorum
    ln -s /run/kvorum/dist/bin/kvorum /usr/local/bin/kvorum
    cp ${releasedEtcdBinaries()}/etcd ${releasedEtcdBinaries()}/etcdctl /usr/local/bin
    mkdir -p /var/lib/etcd && mount -t tmpfs -o mode=700,uid=$(id -u etcd) tmpfs /var/lib/etcd
    echo 'data-dir: /var/lib/etcd' > /etc/etcd/etcd.yaml
    echo '${UNIT}' > /etc/systemd/system/etcd.service
    systemctl daemon-reload && systemctl start etcd
    etcdctl put a 1`);
  const members = await run("etcdctl member list");
  const observe = async () => ({
    isKvorum: (await run("curl -sf 127.0.0.1:2379/metrics")).includes("kvorum_build_info"),
    state: await run("systemctl is-active etcd"),
    members: await run("etcdctl member list"),
    keys: (await run("etcdctl get --prefix --keys-only ''")).split(/\s+/),
  });
  const follow = (commands: string) =>
    run(commands).catch(async (cause: unknown) => {
      throw new Error(await run("tail /run/etcd.log"), { cause });
    });

  const [check, replace] = pageCommands(PAGE, "Move a systemd unit to Kvorum");
  expect(await follow(check)).toMatch(/accepted$/);
  await follow(replace);
  // A repetition must not overwrite the saved etcd.
  await follow(replace);
  expect(await observe()).toEqual({ isKvorum: true, state: "active", members, keys: ["a"] });
  await run("etcdctl put b 2");

  await follow(pageCommands(PAGE, "Move a systemd unit back").join(""));
  expect(await observe()).toEqual({ isKvorum: false, state: "active", members, keys: ["a", "b"] });
});
