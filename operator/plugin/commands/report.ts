import { writeFile } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import type { Command } from "commander";
import { timestampedName } from "../change.ts";
import { outputOption, serialize, type OutputFormat } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import { reportFiles } from "../report/report-files.ts";
import type { OpenSession } from "../session.ts";
import { collectStatusInputs } from "./status.ts";

/** Registers `kubectl kvorum report CLUSTER`. */
export function addReport(program: Command, open: OpenSession): void {
  program
    .command("report")
    .description("write an archive for a bug report, without Secrets, key names or values")
    .argument("<cluster>")
    .option("-f, --file <path>", "the archive to write (default: kvorum-report-CLUSTER-TIME.tar.gz)")
    .addOption(outputOption())
    .action(async (name: string, flags: { readonly file?: string; readonly output?: OutputFormat }) => {
      const session = await open();
      const files = await reportFiles(session, await collectStatusInputs(session, await session.cluster(name)));
      const folder = timestampedName(`kvorum-report-${name}`, Infinity);
      const file = flags.file ?? `${folder}.tar.gz`;
      await writeFile(file, await createArchive(folder, files), { flag: "wx" }).catch((error: unknown) => {
        throw new PluginError(`cannot write the report (${(error as Error).message}): choose another path with --file`);
      });
      const result = flags.output && serialize({ file, contents: [...files.keys()] }, flags.output);
      session.streams.stdout.write(result ?? `wrote ${file} with ${String(files.size)} files\n`);
    });
}

async function createArchive(folder: string, files: ReadonlyMap<string, string>): Promise<Buffer> {
  const { pack } = await import("tar-stream");
  const tar = pack();
  for (const [path, text] of files) tar.entry({ name: `${folder}/${path}` }, text);
  tar.finalize();
  return gzipSync(await buffer(tar));
}
