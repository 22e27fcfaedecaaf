using System.Diagnostics;
using System.Threading.Channels;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>
/// Keeps the target equal to the source. It trusts only one unbroken watch, and compares all keys before each. While it is not connected,
/// either side can be restored or changed.
/// </summary>
internal sealed class MirrorFollower(MirrorSide source, MirrorSide target, MirrorState state, KeyCopier copier, SourceCheck history)
{
    private const int MaxWaitingAnswers = 1024;
    private const int AnswerBytes = 16 << 10;

    private static readonly TimeSpan s_reportPeriod = TimeSpan.FromSeconds(1);

    /// <summary>A compaction can remove a delete that the watch has not sent yet. The watch then stays behind.</summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromSeconds(10);

    private readonly Stopwatch _sinceProgress = new();
    private string _lastLine = "";

    /// <summary>Runs until it is cancelled.</summary>
    public async Task FollowAsync(CancellationToken stop)
    {
        while (true)
        {
            // Pages can be newer than this revision. The watch repeats their changes, and ends at the same values.
            var revision = await history.CheckAsync();
            state.Save(revision, isComplete: false);
            copier.Leases.Forget();
            await copier.RepairAsync(revision: 0);
            state.Save(revision);
            await history.CheckAsync();
            Console.WriteLine($"{await WatchAsync(stop)} Comparing all keys.");
            await Task.Delay(s_reportPeriod, stop);
        }
    }

    /// <summary>Returns why the watch is no longer enough.</summary>
    private async Task<string> WatchAsync(CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var answers = Channel.CreateBounded<WatchResponse>(MaxWaitingAnswers);
        var receiving = ReceiveAsync(answers.Writer, state.Revision + 1, ended.Token);
        _sinceProgress.Restart();
        _lastLine = "";
        try
        {
            for (Task report = Task.CompletedTask, arrival = Task.CompletedTask; !receiving.IsCompleted;)
            {
                if (arrival.IsCompleted)
                {
                    await ApplyWaitingAsync(answers.Reader);
                    arrival = answers.Reader.WaitToReadAsync(ended.Token).AsTask();
                }

                if (report.IsCompleted)
                {
                    if (await ReportAsync() is { } doubt) return doubt;
                    report = Task.Delay(s_reportPeriod, ended.Token);
                }

                await Task.WhenAny(receiving, arrival, report);
                stop.ThrowIfCancellationRequested();
            }

            return await receiving;
        }
        finally
        {
            await ended.CancelAsync();
            await ((Task)receiving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<string> ReceiveAsync(ChannelWriter<WatchResponse> answers, long from, CancellationToken stop)
    {
        try
        {
            await foreach (var answer in source.WatchAsync(from, stop))
            {
                await answers.WriteAsync(answer, stop);

                // Empty answers take up the places that a large one needs.
                for (var i = Math.Min(MaxWaitingAnswers, answer.CalculateSize() / AnswerBytes); i > 0; i--)
                    await answers.WriteAsync(new(), stop);
            }
        }
        catch (CompactedException)
        {
            return $"The source has compacted the changes after revision {state.Revision}.";
        }
        catch (QuorumException e) when (e.InnerException is CallFailedException { Failure: CallFailure.Refused } refusal)
        {
            throw source.Explain(refusal);
        }
        catch (QuorumException)
        {
            // The next call waits for the source, and reports it if it does not return.
        }

        return "The connection to the source was lost.";
    }

    /// <summary>Combines the waiting changes, so that one writer can keep up with many.</summary>
    private async Task ApplyWaitingAsync(ChannelReader<WatchResponse> answers)
    {
        Dictionary<ByteString, KeyValue> changes = [];
        var revision = state.Revision;
        for (var left = answers.Count; left > 0 && answers.TryRead(out var answer); left--)
        {
            foreach (var change in answer.Events) changes[change.Kv.Key] = change.Kv;

            // The next fragment can have more changes of the last revision.
            if (answer.Events is [.., var last]) revision = last.Kv.ModRevision - (answer.Fragment ? 1 : 0);
        }

        if (changes.Count == 0) return;
        await copier.ApplyAsync(changes.Values);
        state.Save(revision);
        _sinceProgress.Restart();
    }

    /// <summary>Prints how far the target is behind, or returns why it may differ from the source.</summary>
    private async Task<string?> ReportAsync()
    {
        if (await target.HasOtherWritesAsync()) return "Another client has changed the target.";
        var behind = (await source.ReadHeaderAsync()).Revision - state.Revision;
        if (behind < 0) return "The revision of the source has decreased.";
        if (behind > 0 && _sinceProgress.Elapsed > s_maxSilence) return $"The source sends no changes after revision {state.Revision}.";
        if (behind == 0) _sinceProgress.Restart();
        var line = $"At revision {state.Revision} of the source, {behind} behind.";
        if (line == _lastLine) return null;
        if (behind == 0)
        {
            var (theirs, own) = (await source.CountAsync(), await target.CountAsync());
            if (theirs.Header.Revision != state.Revision) return null;
            if (theirs.Count != own.Count) return $"The source has {theirs.Count} keys, and the target has {own.Count}.";
            state.Census = new(state.Revision, theirs.Count);
            state.Save(state.Revision);
        }

        _lastLine = line;
        Console.WriteLine(line);
        return null;
    }
}
