import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { ContainerClient, StorageSharedKeyCredential } from "@azure/storage-blob";
import { azureAgent } from "#/operator/backup/store/azure/azure-agent.ts";
import { azuriteScript } from "#/tools/programs/azurite.ts";
import type { CertificateFiles } from "../tls/certificates.ts";
import { freePorts } from "../network/free-ports.ts";
import { waitUntil } from "../time/wait-until.ts";

export const AZURE_ACCOUNT = "kvorum";
export const AZURE_KEY = btoa("not a secret");
export const AZURE_CONTAINER = "backups";

/** Microsoft's emulator of Blob Storage, with one container. */
export interface Azurite {
  readonly port: number;
  readonly endpoint: string;
  stop(): Promise<void>;
}

/**
 * Starts Azurite. With `tls`, it also accepts access tokens. It checks their issuer, audience and lifetime, but not
 * their signature.
 */
export async function startAzurite(
  folder: string,
  { host = "127.0.0.1", tls }: { readonly host?: string; readonly tls?: CertificateFiles & { caFile: string } } = {},
): Promise<Azurite> {
  const [port = 0] = await freePorts(1);
  const flags = [
    ["--disableTelemetry", "--silent", "--location", folder, "--blobHost", host, "--blobPort", String(port)],
    tls ? ["--oauth", "basic", "--cert", tls.certFile, "--key", tls.keyFile] : [],
  ].flat();
  const child = spawn(process.execPath, [azuriteScript(), ...flags], {
    env: { ...process.env, AZURITE_ACCOUNTS: `${AZURE_ACCOUNT}:${AZURE_KEY}` },
    stdio: ["ignore", "ignore", "inherit"],
  });
  const kill = () => child.kill("SIGKILL");
  const exited = once(child, "exit");
  process.once("exit", kill);
  const endpoint = `${tls ? "https" : "http"}://${host}:${String(port)}/${AZURE_ACCOUNT}`;
  const agent = azureAgent(endpoint, { ca: tls && readFileSync(tls.caFile, "utf8") });
  const credential = new StorageSharedKeyCredential(AZURE_ACCOUNT, AZURE_KEY);
  const options = { agent, retryOptions: { maxTries: 1 } };
  const container = new ContainerClient(`${endpoint}/${AZURE_CONTAINER}`, credential, options);
  await waitUntil("Azurite has its container", () => container.createIfNotExists(), { timeoutMs: 120_000 });
  agent.destroy();
  return {
    port,
    endpoint,
    stop: async () => {
      process.off("exit", kill);
      kill();
      await exited;
    },
  };
}
