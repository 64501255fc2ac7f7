/**
 * The PostgreSQL client without the cluster. The adjacent `package.json` excludes this file from browser bundles too.
 * @module
 */

export { connectTo } from "../../replica/database_url.ts";
