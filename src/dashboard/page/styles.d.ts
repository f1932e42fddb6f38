/** The bundler collects the imported style sheets. */
declare module "*.css" {}
