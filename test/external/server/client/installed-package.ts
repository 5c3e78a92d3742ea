import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildClientPackage } from "#/tools/build/client-package.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";

/** A temporary npm project that imitates a user's. It has the client's tarball installed with `npm install`. */
export class InstalledPackage {
  readonly folder: string;

  private constructor(folder: string) {
    this.folder = folder;
  }

  static make(): InstalledPackage {
    const folder = mkdtempSync(join(tmpdir(), "kvorum-client-package-"));
    const [source, packed, project] = ["source", "packed", "project"].map((name) => join(folder, name));
    if (source === undefined || packed === undefined || project === undefined) throw new Error("expected three paths");
    buildClientPackage(source);
    mkdirSync(packed);
    mkdirSync(project);
    const npm = (...args: readonly string[]): void => {
      execFileSync("npm", [...args, "--silent", "--no-audit", "--no-fund"], { cwd: project, stdio: "pipe" });
    };
    npm("pack", source, "--pack-destination", packed);
    writeFileSync(join(project, "package.json"), JSON.stringify({ name: "user", private: true, type: "module" }));
    // Installing this repository has put the dependencies in npm's cache. If that cache is present, this install needs
    // no network.
    npm("install", "--prefer-offline", ...readdirSync(packed).map((name) => join(packed, name)));
    return new InstalledPackage(project);
  }

  /** The files of the installed package. */
  get files(): readonly string[] {
    return readdirSync(join(this.folder, "node_modules/@kvorum/client"), { recursive: true, encoding: "utf8" });
  }

  get manifest(): Readonly<Record<string, unknown>> {
    return JSON.parse(readFileSync(join(this.folder, "node_modules/@kvorum/client/package.json"), "utf8")) as Readonly<
      Record<string, unknown>
    >;
  }

  write(name: string, text: string): string {
    const path = join(this.folder, name);
    writeFileSync(path, text);
    return path;
  }

  /** Type-checks all files written so far, and the package's declarations, with the strictest compiler options. */
  checkTypes(): void {
    const compilerOptions = {
      strict: true,
      exactOptionalPropertyTypes: true,
      noUncheckedIndexedAccess: true,
      skipLibCheck: false,
      noEmit: true,
      module: "nodenext",
      target: "es2025",
      lib: ["es2025", "esnext.disposable"],
      types: ["node"],
      typeRoots: [join(repositoryRoot, "node_modules/@types")],
    };
    this.write("tsconfig.json", JSON.stringify({ compilerOptions, include: ["*.ts"] }));
    const tsc = join(repositoryRoot, "node_modules/.bin/tsc");
    try {
      execFileSync(tsc, ["-p", "tsconfig.json"], { cwd: this.folder, encoding: "utf8", stdio: "pipe" });
    } catch (error) {
      throw new Error(`type check failed:\n${String((error as { stdout?: string }).stdout)}`, { cause: error });
    }
  }

  /** Runs a program in the project to completion and returns its standard output. */
  run(name: string): string {
    const file = join(this.folder, name);
    return execFileSync(process.execPath, ["--no-warnings", file], {
      encoding: "utf8",
      timeout: 120_000,
      stdio: "pipe",
    });
  }

  remove(): void {
    rmSync(join(this.folder, ".."), { recursive: true, force: true });
  }
}
