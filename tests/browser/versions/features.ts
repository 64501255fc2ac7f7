/**
 * Finds the built-ins and the newer syntax that a module uses in a page. The type checker tells which built-in a name
 * refers to, so a use through a value of type `any` is not found.
 * @module
 */

import ts from "typescript";

/** One use of a feature. */
export interface FeatureUse {
  /** The paths under which `@mdn/browser-compat-data` may list the feature, such as `api.AbortSignal.any_static`. */
  readonly paths: readonly string[];
  readonly file: string;
  readonly line: number;
}

const OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.Preserve,
  allowImportingTsExtensions: true,
  allowJs: true,
  checkJs: true,
  strict: true,
  types: [],
};

/** Returns each use of a feature in these files. */
export function featuresOf(files: readonly string[]): FeatureUse[] {
  const program = ts.createProgram(files, OPTIONS);
  const uses: FeatureUse[] = [];
  for (const file of files) {
    const source = program.getSourceFile(file)!;
    const visit = (node: ts.Node): void => {
      // The superclass of a class is the only type node that is also code.
      const isType = ts.isTypeNode(node) && !ts.isExpressionWithTypeArguments(node);
      if (isType || ts.isInterfaceDeclaration(node)) return;
      const paths = [...syntaxOf(node), ...builtInsOf(node, program)];
      const line = () => source.getLineAndCharacterOfPosition(node.getStart()).line + 1;
      if (paths.length > 0) uses.push({ paths, file, line: line() });
      ts.forEachChild(node, visit);
    };
    visit(source);
  }
  return uses;
}

/** The bundler leaves all syntax as it is written. */
function syntaxOf(node: ts.Node): string[] {
  if (ts.isClassStaticBlockDeclaration(node)) return ["javascript.classes.static.initialization_blocks"];
  if (ts.isVariableDeclarationList(node) && node.flags & ts.NodeFlags.Using) return ["javascript.statements.using"];
  if (!ts.isRegularExpressionLiteral(node)) return [];
  return [
    .../\(\?<[=!]/.test(node.text) ? ["javascript.regular_expressions.lookbehind_assertion"] : [],
    .../\/\w*v\w*$/.test(node.text) ? ["javascript.builtins.RegExp.unicodeSets"] : [],
  ];
}

function builtInsOf(node: ts.Node, program: ts.Program): string[] {
  const checker = program.getTypeChecker();
  if (ts.isForOfStatement(node) && node.awaitModifier !== undefined) {
    const isStream = namesOf(checker.getTypeAtLocation(node.expression), checker).includes("ReadableStream");
    return isStream ? ["api.ReadableStream.@@asyncIterator"] : [];
  }
  if (!ts.isIdentifier(node)) return [];
  const receiver = receiverOf(node);
  const type = receiver && checker.getApparentType(checker.getTypeAtLocation(receiver).getNonNullableType());
  const symbol = type?.getProperty(node.text) ?? checker.getSymbolAtLocation(node);
  // The data has no mixins such as `Body`, so a member is also looked up under each type of its receiver.
  const owners = type === undefined ? [] : namesOf(type, checker);
  return (symbol?.declarations ?? [])
    .filter((declaration) => program.isSourceFileDefaultLibrary(declaration.getSourceFile()))
    .flatMap((declaration) => pathsOf(declaration, node.text, owners));
}

/** The object that a name is read from, with a dot or by destructuring. */
function receiverOf(name: ts.Identifier): ts.Node | undefined {
  const { parent } = name;
  if (ts.isPropertyAccessExpression(parent) && parent.name === name) return parent.expression;
  return ts.isBindingElement(parent) && ts.isObjectBindingPattern(parent.parent) ? parent.parent : undefined;
}

/** The names of a type, and of all types that it extends or combines. */
function namesOf(type: ts.Type, checker: ts.TypeChecker): string[] {
  if (type.isUnionOrIntersection()) return type.types.flatMap((part) => namesOf(part, checker));
  const symbol = type.getSymbol();
  if (symbol === undefined) return [];
  const bases = checker.getDeclaredTypeOfSymbol(symbol).getBaseTypes() ?? [];
  return [symbol.name, ...bases.flatMap((base) => namesOf(base, checker))];
}

/** Where the data may have the built-in that a declaration of TypeScript's library describes. */
function pathsOf({ parent }: ts.Declaration, name: string, owners: readonly string[]): string[] {
  if (ts.isInterfaceDeclaration(parent)) {
    return [parent.name.text, ...owners].flatMap(namesInData).flatMap((type) =>
      ["api", "javascript.builtins", "javascript.builtins.Intl"].map((group) => `${group}.${type}.${name}`)
    );
  }
  // The static members of a web API are declared in the type of its variable.
  if (ts.isTypeLiteralNode(parent) && ts.isVariableDeclaration(parent.parent)) {
    return [`api.${parent.parent.name.getText()}.${name}_static`];
  }
  const namespace = ts.findAncestor(parent, ts.isModuleDeclaration)?.name.text;
  if (namespace !== undefined) return [`javascript.builtins.${namespace}.${name}`];
  return [`api.${name}`, `javascript.builtins.${name}`, `api.Window.${name}`];
}

/** The names under which the data lists the members of an interface of TypeScript's library. */
function namesInData(name: string): string[] {
  const type = name.replace(/^Readonly|Constructor$/, "").replace(/^IteratorObject$/, "Iterator");
  return /\d(Clamped)?Array$/.test(type) ? [type, "TypedArray"] : [type];
}
