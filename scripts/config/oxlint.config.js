/**
 * One lint configuration for the whole repository. It has three kinds of rules: those against bugs
 * and needless code (`general-rules.js`), the habits of our style, and the walls between layers,
 * which `bans.js` makes from `layer-table.cjs`.
 */
import { banBlocks, chanceBans } from "./bans.js";
import { javaScriptRules, typeScriptRules } from "./general-rules.js";

/** Habits that are forbidden in every TypeScript file of the repository. */
const habits = [
  {
    selector: "ExportNamedDeclaration > VariableDeclaration[kind='let']",
    message: "Export constants only: many nodes share a module in one process.",
  },
  {
    selector: "ExportDefaultDeclaration",
    message: "Named exports only: one name for one thing everywhere.",
  },
  {
    selector: "ObjectExpression > SpreadElement > ObjectExpression",
    message: "List these properties directly, even if that takes more lines.",
  },
  { selector: "Decorator", message: "No decorators: call a function." },
  { selector: "TSEnumDeclaration", message: "No enums: use a union of string literals." },
  {
    selector: "TSParameterProperty",
    message: "No parameter properties: declare the field.",
  },
  {
    selector:
      ":matches(PropertyDefinition, MethodDefinition)[accessibility='private'][kind!='constructor']",
    message: "Private members are `#name`.",
  },
  {
    selector: "CallExpression[callee.property.name='catch'] > :function[body.body.length=0]",
    message: "A swallowed error is a lost error: handle it, or say in a statement why not.",
  },
  {
    selector: ":matches(ClassDeclaration, ClassExpression)[superClass.name!=/Error$/][superClass]",
    message: "No inheritance but of errors: compose.",
  },
  {
    selector:
      ":matches(ClassDeclaration, TSInterfaceDeclaration)[id.name=/(Impl|Manager|Helper|Utils?)$/]",
    message: "Say what it is: this ending says nothing.",
  },
];

/** What Node 12 cannot parse, and module names that it does not know. */
const tooNewForOldNodes = [
  "ChainExpression",
  "LogicalExpression[operator='??']",
  "AssignmentExpression[operator=/^(\\?\\?=|&&=|\\|\\|=)$/]",
  "PropertyDefinition",
  "PrivateIdentifier",
  "StaticBlock",
  "Program > :not(FunctionDeclaration, ExportNamedDeclaration) AwaitExpression",
  "ImportDeclaration[source.value=/^node:/]",
  "Literal[raw=/^\\d+_/]",
].map((selector) => ({
  selector,
  message: "Node 12 does not know this, and must parse the file.",
}));

/** How much a reader has to keep in mind at once. How long a file is says nothing of that. */
const sizes = {
  // A switch over a message union is one decision, however many messages there are.
  complexity: ["error", { max: 12, variant: "modified" }],
  "max-params": ["error", { max: 4 }],
};

/** Allows only syntax that matches none of these selectors. */
const without = (selectors) => ({ "latticework/no-restricted-syntax": ["error", ...selectors] });

/** Where several of these match a file, the last one decides about each rule. */
const overrides = [
  { files: ["**/*.{ts,tsx}"], rules: without(habits) },
  { files: ["src/**/*.{ts,tsx}"], rules: { "no-console": "error" } },
  { files: ["src/platform/**/*.ts"], rules: { "no-console": "off" } },
  ...banBlocks(habits),
  {
    files: ["test/**", "bench/**", "scripts/**", "examples/**"],
    rules: { complexity: ["error", { max: 20, variant: "modified" }] },
  },
  {
    // Next.js finds pages and layouts by their default exports.
    files: ["examples/tickets/app/**/*.tsx", "scripts/config/next.d.ts"],
    rules: without(habits.filter(({ selector }) => selector !== "ExportDefaultDeclaration")),
  },
  {
    // A simulated run depends on its seed alone. What runs it watches for hangs by the real time.
    files: ["test/simulation/**"],
    excludeFiles: [
      "test/simulation/{run,run-seeds,seed-worker}.ts",
      "test/simulation/{mutation,programs}/**",
      "**/*.test.ts",
    ],
    rules: chanceBans,
  },
  {
    // These files exist to be compiled: they hold statements without effect, and misuses.
    files: ["test/types/**"],
    rules: {
      "no-unused-expressions": "off",
      "no-unused-vars": "off",
      "typescript/no-floating-promises": "off",
      "typescript/unbound-method": "off",
      "typescript/no-confusing-void-expression": "off",
      "typescript/no-meaningless-void-operator": "off",
      "typescript/no-redundant-type-constituents": "off",
      "typescript/no-unsafe-argument": "off",
      "typescript/no-unsafe-assignment": "off",
      "typescript/no-unsafe-call": "off",
      "typescript/no-unsafe-member-access": "off",
      "typescript/no-unsafe-return": "off",
    },
  },
  {
    // Plain JavaScript has no types to look at, and no compiler that finds unknown names.
    files: ["**/*.{js,mjs,cjs}"],
    env: { node: true },
    rules: {
      ...Object.fromEntries(Object.keys(typeScriptRules).map((name) => [name, "off"])),
      "no-undef": "error",
      "no-redeclare": "error",
    },
  },
  {
    // These run first, on whatever Node is there, and must get as far as saying that it is too old.
    files: ["scripts/{add-tools,start,test,verify}.mjs", "scripts/launch/*.mjs"],
    rules: without(tooNewForOldNodes),
  },
  {
    files: ["**/index.{ts,mts,js,mjs,cjs}"],
    rules: without([
      { selector: "Program", message: "No index files: import a file from where it is." },
    ]),
  },
];

export default {
  plugins: ["typescript"],
  jsPlugins: ["./scripts/config/restricted-syntax.js"],
  options: { typeAware: true, denyWarnings: true, reportUnusedDisableDirectives: "error" },
  env: { builtin: true },
  ignorePatterns: ["bench/results/", "docs/"],
  categories: { correctness: "error" },
  rules: { ...javaScriptRules, ...typeScriptRules, ...sizes },
  overrides,
};
