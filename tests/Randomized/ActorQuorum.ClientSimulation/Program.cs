using ActorQuorum.ClientSimulation;

if (args.Length is not (1 or 2) || !ulong.TryParse(args[0], out var first) || !ulong.TryParse(args[^1], out var last) || last < first)
{
    Console.Error.WriteLine("Pass a seed, or the first and the last seed.");
    return 2;
}

var failures = 0;
for (var seed = first; seed <= last; seed++)
{
    var (violated, report) = ClientRun.Execute(seed);
    Console.WriteLine(report);
    if (violated is null) continue;
    failures++;
    Console.WriteLine($"to replay it: dotnet run -c Release --project tests/Randomized/ActorQuorum.ClientSimulation -- {seed}");
}

Console.WriteLine($"{failures} of {last - first + 1} seeds violate a guarantee");
return failures == 0 ? 0 : 1;
