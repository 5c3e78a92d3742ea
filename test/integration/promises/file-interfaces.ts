import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { API, ModuleKind, SymbolFlags } from "typescript/sync";
import { parse } from "yaml";
import { isMapping } from "#/server/lib/base/is-mapping.ts";

/** The only npm scripts that the compatibility promise covers. */
const SCRIPTS = ["build", "test", "demo", "cluster", "bench"];

/** The part of JSON Schema that CRDs and the chart use for their structure. */
interface Schema {
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly default?: unknown;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema | boolean;
}

interface Crd {
  readonly spec: {
    readonly names: { readonly kind: string; readonly plural: string; readonly shortNames?: readonly string[] };
    readonly versions: readonly { readonly name: string; readonly schema: { readonly openAPIV3Schema: Schema } }[];
  };
}

interface Package {
  readonly scripts?: Readonly<Record<string, string>>;
  readonly exports?: Readonly<Record<string, string | { readonly types: string; readonly default: string }>>;
}

/** Lists the npm scripts, chart values, CRD fields and client exports of a built tree. */
export async function fileInterfaces(root: string): Promise<readonly string[]> {
  const { scripts = {} } = read(root, "package.json") as Package;
  return [
    ...SCRIPTS.filter((name) => name in scripts).map((name) => `script ${name}`),
    ...schemaLines("chart values", read(root, "charts/kvorum/values.schema.json") as Schema),
    ...valueLines("chart values", read(root, "charts/kvorum/values.yaml")),
    ...readdirSync(join(root, "crds")).flatMap((name) => crdLines(read(root, "crds", name) as Crd)),
    ...(await clientLines(join(root, "dist/packages/client"))),
  ];
}

function read(...path: readonly string[]): unknown {
  return parse(readFileSync(join(...path), "utf8"));
}

function crdLines({ spec: { names, versions } }: Crd): readonly string[] {
  return [
    ...[names.plural, ...(names.shortNames ?? [])].map((name) => `crd-name ${names.kind} ${name}`),
    ...versions.flatMap(({ name, schema }) => schemaLines(`crd ${name}/${names.kind}`, schema.openAPIV3Schema)),
  ];
}

function schemaLines(path: string, schema: Schema): readonly string[] {
  const { type = "any", properties = {}, items, additionalProperties: values } = schema;
  return [
    ...[type].flat().map((typeName) => `${path} is ${typeName}`),
    ...(schema.enum ?? []).map((value) => `${path} accepts ${JSON.stringify(value)}`),
    ...(schema.default === undefined ? [] : [`${path} defaults to ${JSON.stringify(schema.default)}`]),
    ...(schema.required ?? []).map((name) => `${path} requires ${name}`),
    ...Object.entries(properties).flatMap(([name, inner]) => schemaLines(`${path}.${name}`, inner)),
    ...(items ? schemaLines(`${path}[]`, items) : []),
    ...(typeof values === "object" ? schemaLines(`${path}.*`, values) : []),
  ];
}

function valueLines(path: string, value: unknown): readonly string[] {
  if (!isMapping(value)) return [`${path} defaults to ${JSON.stringify(value)}`];
  return Object.entries(value).flatMap(([name, inner]) => valueLines(`${path}.${name}`, inner));
}

async function clientLines(folder: string): Promise<readonly string[]> {
  const lines = [...typeLines(join(folder, "index.d.ts"))];
  for (const [subpath, files] of Object.entries((read(folder, "package.json") as Package).exports ?? {})) {
    if (typeof files === "string") continue;
    const values = (await import(join(folder, files.default))) as object;
    lines.push(...Object.keys(values).map((name) => `export ${subpath} ${name}`));
  }
  return lines;
}

/** Lists the exported types and classes with their public members. */
function typeLines(declarations: string): readonly string[] {
  using compiler = new API();
  const program = compiler.createProgram([declarations], { module: ModuleKind.NodeNext, noLib: true, types: [] });
  const { checker } = program.getProject();
  const file = program.getSourceFile(declarations);
  const module = file && checker.getSymbolAtLocation(file);
  if (!module) throw new Error(`${declarations} declares no module`);
  return checker.getExportsOfModule(module).flatMap((exported) => {
    const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    const members = checker.getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol)).map(({ name }) => name);
    // Drop private fields. Normalize the names of symbols such as the iterator, because they contain a counter.
    const named = members.filter((name) => !name.startsWith("#")).map((name) => name.replace(/^__@(\w+)@\d+$/, "[$1]"));
    return [`type ${exported.name}`, ...named.map((name) => `type ${exported.name}.${name}`)];
  });
}
