import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { systemdMachine } from "#/test/support/processes/systemd-machine.ts";

const [, UNIT] = /```ini\n([^`]+)```/.exec(readFileSync(join(repositoryRoot, "docs/server/running.md"), "utf8"));
const OPTIONS = { timeout: 180_000 };
const EXERCISE = `printf '{"key":"YQ==","value":"%s"}' "$(head -c 600000 /dev/zero | base64 -w0)" >/run/large.json
  curl -sSf -o /dev/null -d @/run/large.json 127.0.0.1:2379/v3/kv/put
  export ETCDCTL_COMMAND_TIMEOUT=60s
  etcdctl defrag && etcdctl snapshot save /run/snapshot.db
  for user in root a b c; do etcdctl user add $user:secret & done; wait
  etcdctl auth enable && etcdctl --user c:secret user get c && etcdctl --user root:secret auth disable
  for path in metrics debug/vars readyz; do curl -sSf -o /dev/null 127.0.0.1:2379/$path; done`;

/** Installs the manual's unit with further directives, on a machine that has no other units to wait for. */
async function installUnit(directives) {
  const run = await systemdMachine();
  await run(`mkdir -p /run/kvorum /etc/systemd/system/etcd.service.d
    id etcd || useradd --system --no-create-home --no-log-init etcd
    mount --rbind ${repositoryRoot} /run/kvorum
    ln -s /run/kvorum/dist/bin/kvorum /usr/local/bin/kvorum
    cp ${releasedEtcdBinaries()}/etcd ${releasedEtcdBinaries()}/etcdctl /usr/local/bin
    mkdir -p /var/lib/etcd && mount -t tmpfs -o mode=700,uid=$(id -u etcd) tmpfs /var/lib/etcd
    cd /etc/systemd/system
    for unit in network-online.target systemd-tmpfiles-setup.service systemd-remount-fs.service; do ln -s /dev/null $unit; done
    echo '${UNIT}' > etcd.service
    echo '[Unit]\nDefaultDependencies=no\n[Service]\nRestart=no\nStandardOutput=append:/run/etcd.log
${directives.join("\n")}' > etcd.service.d/test.conf
    systemctl daemon-reload`);
  const log = () => run("cat /run/etcd.log");
  const follow = (commands) =>
    run(commands).catch(async (cause) => {
      throw new Error(await run("tail /run/etcd.log; systemctl status etcd || true"), { cause });
    });
  return { run: follow, log };
}

const command = (line) => ["ExecStart=", `ExecStart=/usr/local/bin/${line}`];
const WITHOUT_IPV6 = ["RestrictAddressFamilies=~AF_INET6"];
const ON_ALL = "--data-dir /var/lib/etcd --listen-client-urls http://[::]:2379 --advertise-client-urls http://a:2379";

test.each([
  ["as the manual has it", []],
  [
    "without anything on the PATH",
    ["Environment=PATH=/nowhere", "ExecStart=", "ExecStart=/run/kvorum/dist/bin/etcd --data-dir /var/lib/etcd"],
  ],
  ["with etcd in it", command("etcd --data-dir /var/lib/etcd")],
  ["with a limit of 16 threads", ["LimitNPROC=16"]],
  ["on [::] without IPv6", [...WITHOUT_IPV6, ...command(`kvorum etcd ${ON_ALL}`)]],
  ["with etcd on [::] without IPv6", [...WITHOUT_IPV6, ...command(`etcd ${ON_ALL}`)]],
])("the hardened unit works %s", OPTIONS, async (_, directives) => {
  const { run, log } = await installUnit(directives);
  await run(`systemctl start etcd\n${EXERCISE}`);
  expect(await run("systemctl is-active etcd")).toBe("active");
  expect(await run("pidof etcd")).toBe(await run("systemctl show -P MainPID etcd"));
  expect(await run("systemctl stop etcd; systemctl show -P Result etcd")).toBe("success");
  expect(await log()).not.toContain("internal error");
});

test.each(["gateway", "grpc-proxy"])("etcd %s starts in that unit, on [::] without IPv6", OPTIONS, async (proxy) => {
  const line = `kvorum etcd ${proxy} start --listen-addr [::]:23790 --endpoints 127.0.0.1:2379`;
  const { run } = await installUnit([...WITHOUT_IPV6, ...command(line)]);
  await run(`systemd-run -p DefaultDependencies=no -p Type=notify /usr/local/bin/etcd --data-dir /run/member`);
  expect(await run("systemctl start etcd; etcdctl --endpoints 127.0.0.1:23790 put a 1")).toBe("OK");
});

test("etcdutl restores a copy of the store in that unit", OPTIONS, async () => {
  const restore = "kvorum etcdutl snapshot restore /var/lib/etcd/copy --skip-hash-check --data-dir /var/lib/etcd/new";
  const { run } = await installUnit([`ExecStopPost=/usr/local/bin/${restore}`]);
  await run("systemctl start etcd; etcdctl put a 1; cp -a /var/lib/etcd/member/snap/db /var/lib/etcd/copy");
  expect(await run("systemctl stop etcd; systemctl show -P Result etcd")).toBe("success");
  expect(await run("ls /var/lib/etcd/new")).toContain("member");
});

test.each([
  ["MemoryDenyWriteExecute=yes", "set MemoryDenyWriteExecute=no"],
  ["SystemCallFilter=~capget", "SystemCallFilter"],
  ["LimitNPROC=15", "LimitNPROC (ulimit -u)"],
  ["LimitDATA=1G", "LimitDATA (ulimit -d)"],
  ["LimitAS=256M", "LimitAS"],
])("with %s, the start fails, and its last line names the setting", OPTIONS, async (directive, text) => {
  const { run, log } = await installUnit([directive]);
  expect(await run("systemctl start etcd || true; systemctl show -P ExecMainStatus etcd")).toBe("1");
  expect((await log()).split("\n").at(-1)).toContain(text);
});
