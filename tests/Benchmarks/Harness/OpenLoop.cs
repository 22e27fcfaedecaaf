using System.Collections.Concurrent;
using System.Diagnostics;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>
/// Sends puts at a fixed rate without waiting for responses. Latency is measured from each put's scheduled time, to avoid
/// coordinated omission.
/// </summary>
internal sealed class OpenLoop(IEnumerable<string> addresses, int perSecond) : IDisposable
{
    private const int Keys = 10_000;
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private readonly Endpoint[] _endpoints = [.. addresses.Select(address => new Endpoint(address))];
    private readonly ByteString _value = ByteString.CopyFrom(new byte[100]);

    /// <summary>Sends puts until <paramref name="work"/> completes, then waits for the outstanding responses.</summary>
    public async Task<OpenLoopResult> RunWhileAsync(Task work)
    {
        var inFlight = new List<Task>();
        var (puts, errors) = (new ConcurrentQueue<TimedPut>(), new ConcurrentQueue<string>());
        var startedAt = Stopwatch.GetTimestamp();
        for (var number = 0; !work.IsCompleted;)
        {
            for (var due = (int)(Stopwatch.GetElapsedTime(startedAt).TotalSeconds * perSecond); number < due; number++)
                inFlight.Add(PutAsync(number, startedAt, puts, errors));
            await Task.Delay(TickInterval);
        }

        await Task.WhenAll(inFlight);
        await work;
        return new([.. puts], errors.Count, errors.FirstOrDefault());
    }

    public void Dispose()
    {
        foreach (var endpoint in _endpoints) endpoint.Dispose();
    }

    private async Task PutAsync(int number, long startedAt, ConcurrentQueue<TimedPut> puts, ConcurrentQueue<string> errors)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8($"open{number % Keys:d5}"), Value = _value };
        try
        {
            await _endpoints[number % _endpoints.Length].CallAsync((node, options) => node.KV.PutAsync(put, options), Timeout);
        }
        catch (CallFailedException e)
        {
            errors.Enqueue(e.Message);
        }

        var due = TimeSpan.FromSeconds((double)number / perSecond);
        puts.Enqueue(new(due, (Stopwatch.GetElapsedTime(startedAt) - due).TotalMilliseconds));
    }
}

/// <param name="Due">The scheduled time, relative to the start of the run.</param>
/// <param name="Milliseconds">The time from the scheduled time to the response or error.</param>
internal readonly record struct TimedPut(TimeSpan Due, double Milliseconds);

internal sealed record OpenLoopResult(TimedPut[] Puts, int Errors, string? FirstError)
{
    public double P50 => Percentile(0.5);

    public double P99 => Percentile(0.99);

    public double Max => Percentile(1);

    /// <summary>Returns only the puts scheduled before <paramref name="moment"/>.</summary>
    public OpenLoopResult Until(TimeSpan moment) => this with { Puts = [.. Puts.Where(put => put.Due < moment)] };

    private double Percentile(double fraction) => Report.Percentile(Puts.Select(put => put.Milliseconds), fraction);
}
