using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using ActorQuorum.EndToEnd.Tests.Deployment;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Replicas;

namespace ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

/// <summary>Looks for the problem of one row in all places where one member shows it.</summary>
internal sealed partial class ProblemViews(Machine machine, ProblemRow row)
{
    private static readonly HttpClient s_http = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 });

    /// <summary>Many rows poll at once, and must leave the processor to their nodes.</summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(400);

    /// <summary>Each description with its remedy. Both can change while the problem lasts.</summary>
    private readonly HashSet<string> _wordings = [];

    private string _remedy = "";
    private string _lastAnswer = "";

    public async Task<bool> IsInMetricsAsync(ProblemKind kind)
    {
        var page = new MetricsPage((await GetAsync("metrics")).Text);
        var label = $"kind=\"{kind.ToName()}\"";
        _lastAnswer = page.Samples.Where(sample => sample.Contains(label, StringComparison.Ordinal)).ShouldHaveSingleItem();
        return page.Sum("actorquorum_problem", label) == 1;
    }

    /// <summary>Returns the problem as <c>/health</c> lists it, or null.</summary>
    public async Task<JsonNode?> FindAsync()
    {
        var health = JsonNode.Parse((await GetAsync("health?serializable=true")).Text)!;
        return health["problems"]?.AsArray().FirstOrDefault(problem => problem!.Text("kind") == row.Name);
    }

    public Task WaitForProbesAsync(Severity severity) => WaitAsync(
        $"the probes answer as for the severity {severity}",
        async () => (await GetAsync("livez")).IsOk
            && (await GetAsync("readyz")).IsOk == (severity < Severity.NotReady)
            && (await GetAsync("health")).IsOk == (severity < Severity.Unhealthy));

    public async Task ShouldShowAsync()
    {
        await WaitAsync($"the problem has the remedy \"{row.Remedy}\"", ReadProblemAsync);
        var worst = row.With ?? row.Kind;
        await WaitAsync("the metrics have the problem", async () => await IsInMetricsAsync(row.Kind) && await IsInMetricsAsync(worst));

        // Another member can have had the same kind of problem first, with its own remedy.
        await WaitAsync("the log has the problem", async () => await ReadProblemAsync() && IsLogged());
        AlertRules.Selects(row.Name).ShouldBeTrue("no alert selects the problem");

        // The alarm NOSPACE fails /health in place of its problem.
        await WaitForProbesAsync(worst == ProblemKind.NoSpace ? Severity.Unhealthy : worst.GetSeverity());
        await WaitAsync("the page has the problem", async () => await ReadProblemAsync() && HasProblemAndRemedy(await ReadNoticesAsync()));

        var status = await ShouldPrintAsync("status");
        status.Output.ShouldContain($"({row.Name})");
        var health = await ShouldPrintAsync("health");
        health.ExitCode.ShouldBe(worst.GetSeverity() == Severity.NotReady || worst.RejectsWrites() ? 1 : 0, health.ToString());
        var doctor = await ShouldPrintAsync("doctor");
        doctor.ExitCode.ShouldBe(1, doctor.ToString());
    }

    public async Task ShouldClearAsync()
    {
        // The probes come first, because a member that has just started has not found its problems yet.
        await WaitForProbesAsync(Severity.Warning);
        await WaitAsync("the problem clears", async () => await FindAsync() is null && !await IsInMetricsAsync(row.Kind));
        await WaitAsync("the page drops the problem", async () => !HasProblemAndRemedy(await ReadNoticesAsync()));
        await WaitForProbesAsync(Severity.Warning);
        var status = await machine.Aq("status").ShouldSucceedAsync();
        status.Output.ShouldNotContain($"({row.Name})", customMessage: status.Output);
    }

    /// <summary>Ignores line breaks and numbers. Sizes and times change between two looks.</summary>
    private static bool Has(string text, string part) =>
        Noise().Replace(text, "").Contains(Noise().Replace(part, ""), StringComparison.Ordinal);

    [GeneratedRegex(@"\s+|\b\d+(\.\d+)?")]
    private static partial Regex Noise();

    private bool HasProblemAndRemedy(string text) => _wordings.Any(wording => Has(text, wording));

    private bool IsLogged() => Has(machine.Log, $"{_remedy} ({row.Name})");

    private async Task<bool> ReadProblemAsync()
    {
        if (await FindAsync() is not { } problem) return false;
        _remedy = problem.Text("remedy");
        _wordings.Add($"{problem.Text("description")} {_remedy}");

        // Only the log has a wording that has come and gone between two looks.
        var logged = Regex.Matches(machine.Log, $@"^\S+ (.+) \({row.Name}\)", RegexOptions.Multiline);
        _wordings.UnionWith(logged.Select(line => line.Groups[1].Value));
        return _remedy.Contains(row.Remedy, StringComparison.Ordinal);
    }

    private async Task<CliProcess> ShouldPrintAsync(string command)
    {
        var result = await CliProcess.RunAsync(machine.Aq(command));
        (await ReadProblemAsync()).ShouldBeTrue("the problem has ended without its remedy");
        HasProblemAndRemedy(result.Output).ShouldBeTrue($"aq {command} lacks \"{_wordings.Last()}\": {result}");
        return result;
    }

    private async Task<string> ReadNoticesAsync()
    {
        using var request = CreateRequest(HttpMethod.Post, "v3/actorquorum/overview");
        request.Content = new StringContent("{}");
        using var response = await s_http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync());
        _lastAnswer = (await lines.ReadLineAsync()).ShouldNotBeNull();
        var notices = JsonNode.Parse(_lastAnswer)!.At("result")["notices"]?.AsArray() ?? [];
        return string.Join('\n', notices.Select(notice => $"{notice!["problem"]} {notice["remedy"]}"));
    }

    private async Task<(bool IsOk, string Text)> GetAsync(string path)
    {
        using var request = CreateRequest(HttpMethod.Get, path);
        using var response = await s_http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        _lastAnswer = $"/{path}: {text}";
        return (response.IsSuccessStatusCode, text);
    }

    private HttpRequestMessage CreateRequest(HttpMethod method, string path) =>
        new(method, $"http://{machine.Member.ClientAddress}/{path}");

    private Task WaitAsync(string what, Func<Task<bool>> condition) =>
        Poll.UntilAsync($"{what} on {machine.Member.Name}", condition, () => _lastAnswer, pause: s_pause);
}
