// The build copies this file and does not bundle it, because it turns each import() in bundled code
// into require().
exports.importModule = (specifier) => import(specifier);
