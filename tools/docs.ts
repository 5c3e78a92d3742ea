import { Command, InvalidArgumentError } from "commander";
import { builtSiteFolder } from "./site/build-folders.ts";
import { buildSite } from "./site/build-site.ts";
import { serveSite } from "./site/serve-site.ts";

const { base, serve } = new Command("npm run docs --")
  .description(`Builds the manual as a static site in ${builtSiteFolder}.`)
  .option("--base <path>", "the path at which the site is published, such as /kvorum/", parseBase, "/")
  .option("--serve", "then serve the site on this machine, until you press Ctrl-C")
  .parse()
  .opts<{ readonly base: string; readonly serve?: true }>();

buildSite(base);
console.log(serve ? `The site is at ${await serveSite(base)}` : `The site is in ${builtSiteFolder}`);

function parseBase(path: string): string {
  if (!/^\/(?:[\w.-]+\/)*$/.test(path)) throw new InvalidArgumentError("It must start and end with a slash.");
  return path;
}
