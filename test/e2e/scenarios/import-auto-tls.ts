import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import { TLS_PORT } from "../harness/source-chart.ts";
import { SOURCE_CREDENTIALS, startSourceEtcd } from "../harness/source-etcd.ts";

export const scenario: Scenario = {
  title: "kubectl kvorum import copies an etcd whose self-signed certificate is valid only for 0.0.0.0",
  needsS3: true,
  run: async (test) => {
    await startSourceEtcd(test, 1, { tls: "auto" });
    const credentialFlags = [
      `--user-secret=${SOURCE_CREDENTIALS.userSecretRef.name}`,
      `--password-key=${SOURCE_CREDENTIALS.passwordKey}`,
    ];
    const flags = [`--endpoints=https://etcd:${TLS_PORT}`, "--size=1Gi", ...credentialFlags];
    const refusedImport = await runPlugin(test, ["import", "never", ...flags]);
    test.check(
      refusedImport.code === 1 && /--source-skip-verify/.test(refusedImport.stderr),
      `the certificate is rejected, and the error suggests --source-skip-verify${refusedImport.text}`,
    );
    const imported = await runPlugin(test, ["import", "x", ...flags, "--source-skip-verify"]);
    test.check(
      imported.code === 0 && /was not written to/.test(imported.stdout),
      `the import succeeds${imported.text}`,
    );
  },
};
