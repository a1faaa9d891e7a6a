// Oxlint matches paths from the folder of its configuration, so this file has to lie in the root.
export { default } from "./scripts/config/oxlint.config.js";
