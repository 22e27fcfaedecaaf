using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Bench;
using ActorQuorum.Cli.Keys;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Loads running clusters for the other benchmarks. A comparison switches clusters every half second, so that background activity on the
/// machine affects all clusters equally.
/// </summary>
internal static class ClusterLoad
{
    public static async Task CompareAsync(int rounds, LoadPlan[] plans, TimeSpan warmup)
    {
        foreach (var plan in plans) await MeasureAsync(plan with { Warmup = warmup });

        var rates = plans.Select(_ => new List<double>()).ToArray();
        for (var round = 0; round < rounds; round++)
            foreach (var (index, plan) in round % 2 == 0 ? plans.Index() : plans.Index().Reverse())
                rates[index].Add(await MeasureAsync(plan with { DoKeysExist = true }));

        foreach (var (plan, rate) in plans.Zip(rates))
        {
            double[] ratios = [.. rate.Zip(rates[0], (own, first) => own / first)];
            Report.Line(
                $"{plan.Kind}, {plan.Clients} clients, {plan.Endpoints[0]}: {Report.Median(rate):0}/s, ratio {Report.Median(ratios):0.00} ",
                $"(quartiles {Report.Percentile(ratios, 0.25):0.00} to {Report.Percentile(ratios, 0.75):0.00})");
        }
    }

    public static LoadPlan CreatePlan(string kind, int clients, string endpoints) => new()
    {
        Kind = kind,
        Endpoints = endpoints.Split(','),
        Keyspace = Keyspace.Default,
        Clients = clients,
        Connections = Math.Min(clients, 16),
        Warmup = TimeSpan.FromMilliseconds(100),
        Duration = TimeSpan.FromMilliseconds(400),
        ValueBytes = 100,
        Keys = 10_000,
        ReadFraction = kind == "get" ? 1 : 0,
        IsSerializable = false,
    };

    public static async Task<double> MeasureAsync(LoadPlan plan)
    {
        var result = await new LoadRun(plan, new(TextWriter.Null, isShown: false)).RunAsync(default);
        if (result.Counts.Errors > 0) Report.Line($"{plan.Endpoints[0]}: {result.Counts.Errors} errors");
        return result.Counts.GetAllLatencies().Count / result.Elapsed.TotalSeconds;
    }
}
