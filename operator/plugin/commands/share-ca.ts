import type { Command } from "commander";
import type { SecretData } from "../../certificates/secret-data.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { secretKind } from "../../kube/kinds.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession } from "../session.ts";
import { addNewPartner, openNewPartner, type NewPartnerFlags } from "../standby/partner-site.ts";
import { caSecretNames, caSecretOption, sharedCAData, writeSharedCA, type CAFlags } from "../standby/shared-ca.ts";

interface Flags extends NewPartnerFlags, CAFlags {
  readonly new?: true;
}

/** Registers `kubectl kvorum share-ca CLUSTER`. */
export function addShareCa(program: Command, open: OpenSession): void {
  addNewPartner(program.command("share-ca"))
    .description("put a cluster's CA into a Secret in both sites, for spec.tls.authoritySecretRef")
    .argument("<cluster>")
    .addOption(caSecretOption())
    .option("--new", "create a CA, to replace the current one or for two clusters that do not exist yet")
    .action((name: string, flags: Flags) => shareCa(open, name, flags));
}

async function shareCa(open: OpenSession, name: string, flags: Flags): Promise<void> {
  const session = await open();
  const cluster = await (flags.new ? session.client.find(clusterKind, session.key(name)) : session.cluster(name));
  if (cluster?.spec.tls?.secrets) throw new PluginError(`${name} uses your own certificates, so it has no CA to share`);
  const { session: other, name: partnerName } = await openNewPartner(open, name, cluster, flags);
  const partner = await other.client.find(clusterKind, other.key(partnerName));
  const [secret, partnerSecret] = caSecretNames(cluster, partner, flags);
  if (partner?.status?.clusterID !== undefined && cluster?.status?.clusterID === undefined)
    throw new PluginError(`only ${partnerName} has data, so its CA counts: run this command for ${partnerName}`);
  if (!cluster && (await session.client.find(secretKind, session.key(secret))))
    throw new PluginError(`there is no EtcdCluster ${name}, but the Secret ${secret} exists: delete it for a new CA`);
  const data = cluster ? await sharedCAData({ session, cluster }, flags.new && (await newCA(name))) : await newCA(name);
  const targets = [
    { session: other, cluster: partnerName, secret: partnerSecret },
    { session, cluster: name, secret },
  ];
  await writeSharedCA(targets, data);
}

async function newCA(cluster: string): Promise<SecretData> {
  // Imported on demand, because the code that issues certificates is slow to load.
  const { issueSecret } = await import("../../certificates/issue-secret.ts");
  const desired = {
    purpose: "Authority",
    secret: "",
    commonName: `Kvorum ${cluster}`,
    hosts: [],
    extraData: {},
  } as const;
  const data = await issueSecret(desired, { caSecret: undefined, former: undefined, nowMs: Date.now() });
  return { "tls.crt": data["tls.crt"], "tls.key": data["tls.key"] };
}
