# An output without systems that reads a file in each way. recording.ts expects each read.
file: with builtins; {
  machines = { };
  version = deepSeq [
    (pathExists file)
    (readFile file)
    (import file)
    (hashString "md5" (toString file))
    (derivation { name = "proof"; system = "none"; builder = file; }).drvPath
  ] 1;
}
