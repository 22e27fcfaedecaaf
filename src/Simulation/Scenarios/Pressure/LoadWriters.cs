using ActorQuorum.Etcd;
using ActorQuorum.Proofs.Loads;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster.Programs;
using Google.Protobuf;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// The simulated applications that write the load of a <see cref="PressureRun"/> and later delete it. They also check that a request that
/// frees space is never rejected for lack of space.
/// </summary>
internal sealed class LoadWriters(PressureContext context, PressureFaults faults)
{
    private const int RateDoublings = 4;

    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan s_minPause = TimeSpan.FromMilliseconds(4);

    /// <summary>How long the leader may take to learn of a change in another member's free space.</summary>
    private static readonly TimeSpan s_propagationDelay = TimeSpan.FromSeconds(7);

    /// <summary>The bytes per second that all writers together try to store.</summary>
    private readonly double _rateBytes = 2 * PressureSettings.SegmentBytes * context.Random.PickPowerOfTwo(RateDoublings);

    private readonly List<(LoadGenerator Generator, LoadSender Sender, ProgramProcess Program)> _writers = [];
    private bool _isLoading = true;
    private int _busyCount;

    public bool IsIdle => _busyCount == 0;

    public long AcceptedBytes { get; private set; }

    public int AcceptedOperations { get; private set; }

    /// <summary>When writes began to be rejected for lack of space, or null if a write has been accepted since.</summary>
    public TimeSpan? FullSince { get; private set; }

    public string LastFailure { get; private set; } = "no answer";

    public void StartLoad()
    {
        foreach (var (writer, _) in context.Shape.Writers.Index())
        {
            context.Programs.Start($"writer {writer}", (program, client) =>
            {
                var generator = new LoadGenerator(context.Shape, writer);
                var sender = new LoadSender(program, client);
                _writers.Add((generator, sender, program));
                Run(program, () => LoadAsync(program, sender, generator));
                return Task.CompletedTask;
            });
        }
    }

    public void StopLoad() => _isLoading = false;

    public void StartCleanUp()
    {
        foreach (var (generator, sender, program) in _writers) Run(program, () => SendAllAsync(program, sender, generator.CleanUp()));
    }

    public void StartCompaction(long revision) => Start([new LoadOperation.Delete(new CompactionRequest { Revision = revision })]);

    /// <summary>Starts writing new values that total a sixteenth of a disk, to verify that the store accepts writes again.</summary>
    public void StartPuts()
    {
        var value = ByteString.CopyFrom(new byte[context.Shape.Scale.RequestBytes / 2]);
        var numbers = Enumerable.Range(0, (int)(context.Shape.DiskBytes / 16 / value.Length));
        Start(numbers.Select(number => new LoadOperation.Write(
            new PutRequest { Key = ByteString.CopyFromUtf8($"later/{number}"), Value = value })));
    }

    private static bool FreesSpace(LoadOperation operation) =>
        operation is LoadOperation.Delete or LoadOperation.DeleteEvents or LoadOperation.AbandonLease;

    private void Start(IEnumerable<LoadOperation> operations)
    {
        var (_, sender, program) = _writers[0];
        Run(program, () => SendAllAsync(program, sender, operations));
    }

    private void Run(ProgramProcess program, Func<Task> work)
    {
        _busyCount++;
        program.Start(async () =>
        {
            await work();
            _busyCount--;
        });
    }

    private async Task LoadAsync(ProgramProcess program, LoadSender sender, LoadGenerator generator)
    {
        foreach (var operation in generator.Load())
        {
            while (_isLoading && !await TrySendAsync(sender, operation)) await Task.Delay(s_retryPause, program.Time);
            if (!_isLoading) return;
            var pause = s_minPause + TimeSpan.FromSeconds(LoadSender.GetCostBytes(operation) / _rateBytes);
            await Task.Delay(pause * _writers.Count, program.Time);
        }
    }

    private async Task SendAllAsync(ProgramProcess program, LoadSender sender, IEnumerable<LoadOperation> operations)
    {
        foreach (var operation in operations)
            while (!await TrySendAsync(sender, operation))
                await Task.Delay(s_retryPause, program.Time);
    }

    private async Task<bool> TrySendAsync(LoadSender sender, LoadOperation operation)
    {
        var sentAt = context.Now;
        try
        {
            await sender.SendAsync(operation);
            OnAccepted(operation);
            return true;
        }
        catch (QuorumException failure)
        {
            LastFailure = failure.Message;
            if (failure.Error == QuorumError.TooLarge) throw new GuaranteeViolationException("ValidRequestsSucceed", failure.Message);
            if (failure.Error == QuorumError.NoSpace) OnRejected(operation, sentAt);
            return false;
        }
    }

    private void OnAccepted(LoadOperation operation)
    {
        AcceptedOperations++;
        AcceptedBytes += LoadSender.GetCostBytes(operation);
        if (!FreesSpace(operation)) FullSince = null;
        context.Count(operation switch
        {
            LoadOperation.AbandonLease or LoadOperation.Delete(LeaseRevokeRequest) => PressureEvent.LargeLeaseEnd,
            LoadOperation.Delete => PressureEvent.Delete,
            LoadOperation.DeleteEvents => PressureEvent.JournalDelete,
            _ => PressureEvent.AcceptedWrite,
        });
    }

    private void OnRejected(LoadOperation operation, TimeSpan sentAt)
    {
        context.RejectedAt = context.Now;
        if (FreesSpace(operation))
        {
            // The rejection is allowed if, shortly before the request, another application had almost filled a disk while no majority of
            // the members was healthy (LowSpaceAt). See docs/reference/capacity.md, "A full store".
            var isExcused = faults.LowSpaceAt >= sentAt - s_propagationDelay;
            if (!isExcused) context.Report("FreeingNeedsNoSpace", $"a request that frees space is refused: {LastFailure}");
            return;
        }

        FullSince ??= context.Now;
        context.Count(PressureEvent.RefusedWrite);
    }
}
