import { expect, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { systemdMachine } from "#/test/support/processes/systemd-machine.ts";

test("--log-outputs=systemd/journal writes to the real journal, with each line's priority", async () => {
  const run = await systemdMachine();
  const etcd = `cd ${repositoryRoot}; ${serverBinary("source").command.join(" ")} --log-outputs=systemd/journal`;
  await expect(run(etcd)).rejects.toThrow("can't find journal");

  // The machine shares /var/log with the host.
  await run("mount -t tmpfs tmpfs /var/log; systemctl start systemd-journald");
  const priorityOf = async (message: string) => {
    const entries = (await run("journalctl --identifier etcd --all --output json")).split("\n").filter(Boolean);
    return entries.map((entry) => JSON.parse(entry)).find(({ MESSAGE }) => MESSAGE.includes(message))?.PRIORITY;
  };
  await expect(run(`${etcd} --log-format=console --data-dir=/dev/null/data`)).rejects.toMatchObject({ code: 1 });
  await expect.poll(() => priorityOf("\terror\t")).toBe("3");

  const pid = await run(`${etcd} --data-dir=/run/data > /dev/null 2>&1 & echo $!`);
  await expect.poll(() => priorityOf('"msg":"ready to serve client requests"')).toBe("6");
  expect(await priorityOf('{"level":"warn"')).toBe("4");

  // A journal that starts again without its connections gets a new one.
  await run(`systemctl stop systemd-journald; systemctl start systemd-journald; kill ${pid}`);
  await expect.poll(() => priorityOf("received signal")).toBe("6");
});
