using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>Translates the flags for timeouts, limits, compaction and logs.</summary>
internal sealed class TuningFlags(Translation to)
{
    private const long MaxDiskQuotaBytes = 16L << 40;

    private readonly FlagSet _flags = to.Flags;

    public void Translate()
    {
        to.Set("election.heartbeat", _flags["heartbeat-interval"]?.Number ?? 100, _flags["heartbeat-interval"]);
        to.Set("election.timeout", _flags["election-timeout"]?.Number ?? 1000, _flags["election-timeout"]);
        if (_flags["corrupt-check-time"] is { Text: not ("0" or "0s") } check)
        {
            // In the file, a duration without a unit is in nanoseconds.
            to.Set("storage.check-interval", check.Text.All(char.IsAsciiDigit) ? $"{check.Text}ns" : check.Text, check);
        }

        TranslateLimits();
        TranslateCompaction();
        TranslateLogs();
    }

    private void TranslateLimits()
    {
        if (_flags["quota-backend-bytes"] is { Text: not ['0' or '-', ..] } quota)
        {
            if (quota.Number <= MaxDiskQuotaBytes) to.Set("storage.disk-quota", quota.Number, quota);
            else _flags.Ignore(quota, "a quota can be at most 16 TiB, so the disk is the limit");
        }

        if (_flags["max-request-bytes"] is { } request)
        {
            var defaults = new LimitOptions();
            to.Set("limits.request-size", request.Number, request);
            if (request.Number > defaults.FrameSizeBytes - defaults.AppendSizeBytes)
                to.Set("limits.frame-size", request.Number + defaults.AppendSizeBytes, request);
        }

        if (_flags["max-txn-ops"] is { Number: not TxnFields.OperationLimit } operations)
        {
            var limit = $"a transaction can have {TxnFields.OperationLimit} operations";
            if (operations.Number > TxnFields.OperationLimit) throw operations.Refuse($"{limit}. If that is enough, remove the flag");
            _flags.Ignore(operations, limit);
        }

        if (_flags["auth-token-ttl"] is { } ttl && ttl.Number != AuthTokens.Lifetime.TotalSeconds)
        {
            var lifetime = $"a token is valid for {AuthTokens.Lifetime.TotalSeconds} seconds";
            if (ttl.Number < AuthTokens.Lifetime.TotalSeconds) throw ttl.Refuse($"{lifetime}. If that is acceptable, remove the flag");
            _flags.Ignore(ttl, lifetime);
        }
    }

    /// <summary>Unlike a node by default, etcd keeps every revision until a client or a flag asks for a compaction.</summary>
    private void TranslateCompaction()
    {
        if (_flags["auto-compaction-mode"] is { Text: not ("periodic" or "revision") } mode)
            throw mode.Error($"must be periodic or revision, but is \"{mode.Text}\".");
        var retention = _flags["auto-compaction-retention"];
        to.Set("compaction.max-age", null, retention);
        if (retention is null || (CommonUnits.TryParseDuration(retention.Text, out var time) && time == TimeSpan.Zero)) return;
        if (_flags["auto-compaction-mode"]?.Text == "revision") to.Set("compaction.max-revisions", retention.Number, retention);
        else to.Set("compaction.max-age", retention.Text.All(char.IsAsciiDigit) ? $"{retention.Text}h" : retention.Text, retention);
    }

    private void TranslateLogs()
    {
        if (_flags["log-level"] is { } level) to.Set("logging.level", level.Text is "panic" or "fatal" ? "critical" : level.Text, level);
        if (_flags["debug"] is { IsOn: true } debug) to.Set("logging.level", "debug", debug);
        if (_flags["log-format"] is { } format) to.Set("logging.console.format", format.Text == "console" ? "text" : format.Text, format);
        if (_flags["log-outputs"] is not { } outputs) return;
        var file = outputs.Items.FirstOrDefault(output => output is not ("default" or "stdout" or "stderr" or "systemd/journal"));
        if (file is not null) to.Set("logging.file.path", file, outputs);
        foreach (var output in outputs.Items.Where(output => output != file && output is not ("default" or "stdout")))
            _flags.Note($"ignores {output} in {outputs.Source}: the log goes to standard output, and to one file.");
    }
}
