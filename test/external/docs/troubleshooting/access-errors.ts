import { readFileSync } from "node:fs";
import { details } from "#/test/support/clients/etcd-client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { shell, type Reader } from "./reader.ts";

export const DEADLINE = "context deadline exceeded, or connection refused";
const REJECTED = "rejected connection on client endpoint";

const certificate = ({ certFile, keyFile }) => ({ ETCDCTL_CERT: certFile, ETCDCTL_KEY: keyFile });

/** Connects to a member that requires certificates, with one mistake at a time. */
export async function provokeConnectionErrors(reader: Reader): Promise<void> {
  const folder = tempFolder();
  const [ca, otherCA] = [await TestCA.make(folder, "current"), await TestCA.make(folder, "former")];
  const tls = { caFile: ca.caFile, ...(await ca.issue("member", ["127.0.0.1"])) };
  const member = (await reader.start({ size: 1, tls })).member(0);
  const { host, port } = new URL(member.clientUrl);
  const correct = { ADDRESS: host, ETCDCTL_CACERT: ca.caFile, ETCDCTL_COMMAND_TIMEOUT: "2s", ...certificate(tls) };

  const connect = async (mistake: object, cause: RegExp) => {
    const variables = { ...correct, ...mistake };
    const seen = await shell(member, "etcdctl get key", variables);
    await reader.lookUp(DEADLINE, member, { seen, cause, variables });
    return { seen, variables };
  };
  const untrusting = await connect({ ETCDCTL_CACERT: otherCA.caFile }, /x509: certificate signed by unknown authority/);
  await reader.lookUp("x509: certificate signed by unknown authority", member, {
    ...untrusting,
    cause: /verify error[^]*issuer=CN ?= ?current[^]*IP Address:127\.0\.0\.1[^]*subject=CN ?= ?former/,
  });
  await connect({ ETCDCTL_ENDPOINTS: `https://localhost:${port}` }, /x509: certificate is (not )?valid for/);

  for (const [mistake, cause] of [
    [{ ETCDCTL_ENDPOINTS: `http://${host}` }, /first record does not look like a TLS handshake/],
    [certificate({ certFile: "", keyFile: "" }), /client didn't provide a certificate/],
    [certificate(await otherCA.issue("client", [])), /signed by unknown authority/],
  ] as const) {
    await connect(mistake, /EOF|connection reset|broken pipe/);
    await reader.lookUp(REJECTED, member, { seen: readFileSync(member.logPath, "utf8"), cause });
  }
  member.signal("SIGSTOP");
  await connect({}, /waiting for connections to become ready/);
  await member.kill();
  await connect({}, /connection refused/);
}

/** Uses TLS with a member that has none, a key without permission, and a token from before a restart. */
export async function provokeAccessErrors(reader: Reader): Promise<void> {
  const member = (await reader.start({ size: 1, flags: ["--bcrypt-cost=4"] })).member(0);
  const variables = { ETCDCTL_ENDPOINTS: member.clientUrl.replace("http:", "https:"), ETCDCTL_COMMAND_TIMEOUT: "2s" };
  const seen = await shell(member, "etcdctl get key", variables);
  await reader.lookUp(DEADLINE, member, { seen, cause: /first record does not look like a TLS handshake/, variables });

  await shell(
    member,
    `etcdctl user add root:secret; etcdctl user grant-role root root
    etcdctl role add shop; etcdctl role grant-permission shop --prefix read shop/
    etcdctl user add shop:secret; etcdctl user grant-role shop shop; etcdctl auth enable`,
  );
  await reader.lookUp("etcdserver: permission denied", member, {
    seen: await shell(member, "etcdctl --user shop:secret put shop/key value"),
    cause: /KV Read:\n\s+\[shop\/, shop0\).*\nKV Write:\n\s*$/,
    variables: { ACCOUNT: "shop", ETCDCTL_USER: "root:secret" },
  });

  await member.client.logIn("root", "secret");
  await member.stop();
  member.start();
  await member.ready();
  await shell(member, "etcdctl --user root:secret endpoint health");
  await reader.lookUp("etcdserver: invalid auth token", member, {
    seen: await member.client.put("key", "value").then(() => "", details),
    cause: /"cause":"the simple token .* a restart/,
  });
}
