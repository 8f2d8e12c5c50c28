// The lint rules of Raftwork in ESLint: npx eslint -c examples/lint/eslint.config.mjs examples
import parser from "@typescript-eslint/parser";
import raftwork from "raftwork/eslint";

export default [{ files: ["**/*.ts"], languageOptions: { parser } }, raftwork.configs.recommended];
