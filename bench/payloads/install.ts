/**
 * Makes the temporary project in which the contenders run.
 *
 * @module
 */

import { fileURLToPath } from "node:url";
import { DENO, Project, type Runtime } from "../../tests/runtimes/project.ts";

export const ON_DENO: Runtime = { ...DENO, run: "deno run --quiet --allow-all" };

const PEER_PACKAGES = "@grpc/grpc-js@1.14.7 capnweb@0.13.1 piscina@5.4.0 ws@8.23.4";
const THIS_CHECKOUT = fileURLToPath(new URL("../../", import.meta.url));

/** Installs the package of a checkout beside the peers and this folder's files, and returns the folder. */
export async function install(checkout: string = THIS_CHECKOUT): Promise<string> {
  const project = await Project.create(DENO);
  await project.sh(`cp -R "${import.meta.dirname}/." . && npm init --yes --init-type=module
    (cd "${checkout}" && deno task pack "${project.folder}/cinema.tgz") && npm install ./cinema.tgz ${PEER_PACKAGES}`);
  return project.folder;
}
