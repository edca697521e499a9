/** Where the repository of a user has the manual. Messages name its pages by this path. */
export const DOCS = "node_modules/pulumi-microvm/docs";
