using System.Diagnostics;
using ActorQuorum.Proofs.Loads;
using Grpc.Core;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>One seed: the writers and the hardships run for a fixed time, and then the user cleans up.</summary>
internal sealed class SeedRun : IDisposable
{
    private readonly PressurePlan _plan;
    private readonly Violations _violations = new();
    private readonly DiskFiller _filler;
    private readonly AfterLoadChecks _checks;
    private readonly LoadWriter[] _writers;
    private readonly Stopwatch _clock = new();
    private string _phase = "the start";
    private long _peakDiskBytes;

    public SeedRun(PressurePlan plan, string directory)
    {
        _plan = plan;
        Cluster = new(plan, directory);
        _filler = new(plan, Cluster.Disks);
        _checks = new(plan, Cluster, _violations);
        _writers = [.. plan.Shape.Writers.Select((_, number) => new LoadWriter(plan, number, _violations))];
        Bystander = new(_filler, _violations);
    }

    public PressureCluster Cluster { get; }

    public Bystander Bystander { get; }

    public IReadOnlyList<string> Violations => _violations.Found;

    public string Summary =>
        $"{_clock.Elapsed.TotalSeconds:0} s until {_phase}; {_writers.Sum(writer => writer.Accepted)} operations, "
        + $"{_writers.Sum(writer => writer.Refused)} refusals, {_peakDiskBytes >> 20} MiB used after the load; "
        + $"gets {Bystander.Gets}; short ranges {Bystander.Ranges}; deletes {Bystander.Deletes}";

    public async Task RunAsync(string program)
    {
        _clock.Start();
        try
        {
            Cluster.Start(program, _violations);
            await _checks.AllAnswerAsync("the cluster starts");
            await ServeUnderPressureAsync();
            Bystander.CheckWaits();
            _phase = "the comparison";
            await _checks.AllAnswerAsync("every member catches up");
            await _checks.HashesAgreeAsync();
            await _checks.DiskUseIsCountedAsync();
            _phase = "the end";
        }
        catch (Exception e) when (_violations.Any.IsCancellationRequested && e is OperationCanceledException or RpcException)
        {
            // A violation has ended the run.
        }

        _clock.Stop();
    }

    public void Dispose()
    {
        foreach (var writer in _writers) writer.Dispose();
        Bystander.Dispose();
        _checks.Dispose();
        Cluster.Dispose();
        _violations.Dispose();
    }

    private async Task ServeUnderPressureAsync()
    {
        await Bystander.PrepareAsync(_violations.Any);
        await using var service = new Loops(_violations.Any);
        var acquired = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        service.Start(stop => Bystander.HoldLockAsync(acquired, stop));
        await acquired.Task.WaitAsync(_checks.GetPatience(), _violations.Any);
        service.Start(Bystander.GetAsync);
        if (Bystander.IsShortRangeSmall(_plan.Shape)) service.Start(Bystander.ListAsync);
        service.Start(Bystander.DeleteAsync);
        foreach (var writer in _writers) service.Start(writer.RenewAsync);

        _phase = "the load";
        await LoadAsync();
        _peakDiskBytes = Cluster.Disks.Max(disk => _plan.Shape.DiskBytes - disk.FreeBytes);
        _phase = "the clean-up";
        if (_plan.HasFewLiveKeys) await _checks.PutsWorkAsync("history does not fill the disk");
        await Task.WhenAll(_writers.Select(CleanUpAsync));
        await _checks.CompactAsync();
        await _checks.PutsWorkAsync("puts work again");
    }

    private async Task LoadAsync()
    {
        var shape = _plan.Shape;
        var earlierLines = Cluster.Nodes.Select(node => node.Log.Count).ToList();
        Cluster.LimitLinks(_plan.LinkBytesPerSecond);
        await using (var load = new Loops(_violations.Any))
        {
            foreach (var writer in _writers) load.Start(writer.LoadAsync);
            if (shape.Has(AdverseCondition.SharedDisk)) load.Start(_filler.RunAsync);
            if (shape.Has(AdverseCondition.Crashes)) load.Start(CrashAsync);
            var watchers = shape.Has(AdverseCondition.PastWatchers) ? LoadKeys.Groups : 0;
            foreach (var group in Enumerable.Range(0, watchers)) load.Start(stop => PastWatcher.RunAsync(_plan, group, stop));
            for (var scanner = 0; watchers > 0 && scanner < Scanner.Count; scanner++) load.Start(Scanner.RunAsync);
            await Task.Delay(PressurePlan.LoadTime, _violations.Any);
        }

        if (shape.Has(AdverseCondition.SlowLink) && !shape.Has(AdverseCondition.Crashes)) CheckConnections(earlierLines);
        Cluster.LimitLinks(0);
    }

    private async Task CrashAsync(CancellationToken stop)
    {
        var node = Cluster.Nodes[PressurePlan.WeakMember - 1];
        while (true)
        {
            await Task.Delay(PressurePlan.LoadTime / 3, stop);
            node.Kill();
            node.Start();
        }
    }

    /// <summary>A node that restarts to load a snapshot closes its connections on purpose.</summary>
    private void CheckConnections(List<int> earlierLines)
    {
        var lines = Cluster.Nodes.SelectMany((node, at) => node.Log.Skip(earlierLines[at])).ToList();
        if (lines.Exists(line => line.Contains("is restarting to load", StringComparison.Ordinal))) return;
        var loss = lines.Find(line => line.Contains("The connection to member", StringComparison.Ordinal));
        if (loss is not null) _violations.Add("a slow link keeps its connections", loss);
    }

    private async Task CleanUpAsync(LoadWriter writer)
    {
        var patience = _checks.GetPatience();
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_violations.Any);
        timeout.CancelAfter(patience);
        try
        {
            await writer.CleanUpAsync(timeout.Token);
        }
        catch (OperationCanceledException) when (!_violations.Any.IsCancellationRequested)
        {
            _violations.Add("the user can delete", $"after {patience.TotalSeconds:0} s, a writer's last error is: {writer.LastError}");
        }
    }
}
