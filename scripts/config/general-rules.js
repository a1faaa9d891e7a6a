/**
 * The rules against bugs and needless code, beside oxlint's category `correctness`. They are the
 * strict and stylistic sets of typescript-eslint, without the rules that fight idiomatic code:
 *
 * - `no-non-null-assertion`: after a loop has checked its bound, another check would be dead code.
 * - `consistent-type-definitions`: only aliases are assignable to `Value`, since interfaces are open.
 * - `require-await`: interfaces promise promises, and their in-memory forms have nothing to await.
 * - `no-unnecessary-type-parameters`: public types carry parameters that serve only inference.
 * - `no-invalid-void-type`: handlers may return nothing or something.
 * - `prefer-for-of`: an index that runs over typed arrays is the point of a hot loop.
 */

const errors = (names, prefix = "") =>
  Object.fromEntries(names.map((name) => [prefix + name, "error"]));

export const javaScriptRules = {
  ...errors([
    "no-array-constructor",
    "no-case-declarations",
    "no-duplicate-imports",
    "no-empty",
    "no-fallthrough",
    "no-prototype-builtins",
    "no-regex-spaces",
    "no-unexpected-multiline",
    "no-useless-assignment",
    "no-useless-constructor",
    "no-var",
    "prefer-const",
    "prefer-rest-params",
    "prefer-spread",
    "preserve-caught-error",
  ]),
  eqeqeq: ["error", "always", { null: "ignore" }],
  "no-empty-function": ["error", { allow: ["arrowFunctions"] }],
  "no-unused-vars": [
    "error",
    { args: "all", argsIgnorePattern: "^_", varsIgnorePattern: "^_", caughtErrors: "all" },
  ],
};

export const typeScriptRules = {
  ...errors(
    [
      "adjacent-overload-signatures",
      "array-type",
      "await-thenable",
      "ban-tslint-comment",
      "class-literal-property-style",
      "consistent-generic-constructors",
      "consistent-indexed-object-style",
      "consistent-type-assertions",
      "consistent-type-exports",
      "consistent-type-imports",
      "dot-notation",
      "no-array-delete",
      "no-base-to-string",
      "no-confusing-non-null-assertion",
      "no-deprecated",
      "no-duplicate-enum-values",
      "no-duplicate-type-constituents",
      "no-dynamic-delete",
      "no-empty-object-type",
      "no-explicit-any",
      "no-extra-non-null-assertion",
      "no-extraneous-class",
      "no-for-in-array",
      "no-generated-empty-object-type",
      "no-implied-eval",
      "no-import-type-side-effects",
      "no-inferrable-types",
      "no-meaningless-void-operator",
      "no-misused-new",
      "no-misused-promises",
      "no-misused-spread",
      "no-mixed-enums",
      "no-namespace",
      "no-non-null-asserted-nullish-coalescing",
      "no-non-null-asserted-optional-chain",
      "no-redundant-type-constituents",
      "no-require-imports",
      "no-this-alias",
      "no-unnecessary-boolean-literal-compare",
      "no-unnecessary-template-expression",
      "no-unnecessary-type-arguments",
      "no-unnecessary-type-assertion",
      "no-unnecessary-type-constraint",
      "no-unnecessary-type-conversion",
      "no-unsafe-argument",
      "no-unsafe-assignment",
      "no-unsafe-call",
      "no-unsafe-class-instance-assignment",
      "no-unsafe-declaration-merging",
      "no-unsafe-enum-assignment",
      "no-unsafe-enum-comparison",
      "no-unsafe-function-type",
      "no-unsafe-member-access",
      "no-unsafe-return",
      "no-unsafe-unary-minus",
      "no-useless-default-assignment",
      "no-wrapper-object-types",
      "non-nullable-type-assertion-style",
      "only-throw-error",
      "prefer-as-const",
      "prefer-find",
      "prefer-function-type",
      "prefer-includes",
      "prefer-literal-enum-member",
      "prefer-namespace-keyword",
      "prefer-nullish-coalescing",
      "prefer-optional-chain",
      "prefer-promise-reject-errors",
      "prefer-reduce-type-parameter",
      "prefer-regexp-exec",
      "prefer-return-this-type",
      "prefer-string-starts-ends-with",
      "related-getter-setter-pairs",
      "triple-slash-reference",
      "unbound-method",
      "unified-signatures",
      "use-unknown-in-catch-callback-variable",
    ],
    "typescript/",
  ),
  "typescript/ban-ts-comment": ["error", { minimumDescriptionLength: 10 }],
  "typescript/no-confusing-void-expression": [
    "error",
    { ignoreArrowShorthand: true, ignoreVoidReturningFunctions: true },
  ],
  "typescript/no-floating-promises": [
    "error",
    {
      allowForKnownSafeCalls: [
        {
          from: "package",
          package: "node:test",
          name: ["test", "it", "describe", "suite", "before", "after", "beforeEach", "afterEach"],
        },
      ],
    },
  ],
  // `while (true)` with a return inside reads better than a flag.
  "typescript/no-unnecessary-condition": [
    "error",
    { allowConstantLoopConditions: "only-allowed-literals" },
  ],
  // Tests sort anything, only to compare two lists.
  "typescript/require-array-sort-compare": "off",
  "typescript/restrict-plus-operands": [
    "error",
    {
      allowAny: false,
      allowBoolean: false,
      allowNullish: false,
      allowNumberAndString: false,
      allowRegExp: false,
    },
  ],
  "typescript/restrict-template-expressions": ["error", { allowNumber: true, allowBoolean: true }],
  "typescript/return-await": ["error", "error-handling-correctness-only"],
  "typescript/switch-exhaustiveness-check": [
    "error",
    { considerDefaultExhaustiveForUnions: true, requireDefaultForNonUnion: true },
  ],
};
