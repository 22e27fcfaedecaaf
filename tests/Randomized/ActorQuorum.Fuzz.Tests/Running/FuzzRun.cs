using System.Diagnostics;

namespace ActorQuorum.Fuzz.Tests.Running;

internal sealed record Finding(byte[] Input, string Problem)
{
    public override string ToString() => $"{Problem}\ninput: {Convert.ToBase64String(Input)}";
}

internal sealed record Attempt(byte[] Input, long StartedAt);

/// <summary>Feeds mutated inputs to a decoder, which must accept them or throw one of its documented exceptions.</summary>
internal sealed class FuzzRun(FuzzTarget target, int seed, Coverage? coverage = null)
{
    private const int MaxCorpusSize = 20_000;
    private readonly Dictionary<string, Finding> _findings = [];
    private readonly List<byte[]> _inputs = [.. target.Samples];
    private volatile Attempt? _current;

    /// <summary>The shortest input for each kind of problem.</summary>
    public IReadOnlyCollection<Finding> Findings => _findings.Values;

    public long Accepted { get; private set; }

    /// <summary>The current input. Any thread can read it.</summary>
    public Attempt? Current => _current;

    public void Execute(long count)
    {
        foreach (var sample in target.Samples) Try(sample);
        var mutator = new Mutator(target, new(seed));
        for (var i = 0L; i < count; i++)
        {
            var input = mutator.Next(_inputs);
            coverage?.Clear();
            Try(input);
            if (coverage?.HasNew() == true && _inputs.Count < MaxCorpusSize) _inputs.Add(input);
        }
    }

    private void Try(byte[] input)
    {
        _current = new(input, Stopwatch.GetTimestamp());
        var limit = target.FixedBytes + (target.BytesPerByte * input.Length);

        // Measure a second time, because the first call may include one-time allocations.
        if (Decode(input) > limit && Decode(input) is var allocatedBytes && allocatedBytes > limit)
            Report(input, "memory", $"{allocatedBytes} bytes of memory were allocated for {input.Length} bytes");
    }

    private long Decode(byte[] input)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        try
        {
            target.Decode(input);
            Accepted++;
        }
#pragma warning disable CA1031 // Every other exception is a finding.
        catch (Exception e)
#pragma warning restore CA1031
        {
            if (!target.ExpectedExceptions.Contains(e.GetType())) Report(input, $"{e.GetType().Name} {GetThrowSite(e)}", e.ToString());
        }

        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private void Report(byte[] input, string kind, string problem)
    {
        if (!_findings.TryGetValue(kind, out var known) || known.Input.Length > input.Length)
            _findings[kind] = new(input, $"{target.Name}: {problem}");
    }

    private static string GetThrowSite(Exception e) =>
        e.StackTrace?.Split('\n').FirstOrDefault(line => line.Contains("ActorQuorum", StringComparison.Ordinal)) ?? "";
}
