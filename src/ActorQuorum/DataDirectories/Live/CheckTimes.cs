using System.Globalization;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// When the periodic checks last ran. It is saved in the data directory, so that a node that restarts often still runs them. Any thread
/// can use it.
/// </summary>
/// <param name="files">The disk.</param>
/// <param name="root">The data directory, or null if nothing is saved.</param>
internal sealed class CheckTimes(IFileSystem files, string? root)
{
    private const string Name = "checked";

    /// <summary>A longer key is cut, which only makes the check repeat some values.</summary>
    private const int MaxKeyBytes = 1024;

    private static readonly TimeSpan s_longAgo = TimeSpan.FromDays(36_500);

    private readonly Lock _gate = new();
    private Saved _current = Parse(root is null ? null : HintFile.Read(files, Path.Combine(root, Name)));
    private Saved? _saved;

    /// <summary>The key at which an interrupted check of the values continues.</summary>
    public byte[] NextKey => Convert.FromHexString(Volatile.Read(ref _current).NextKey);

    public TimeSpan GetValuesAge(DateTimeOffset now) => GetAge(Begin(now).Values, now);

    public TimeSpan GetStateAge(DateTimeOffset now) => GetAge(Begin(now).State, now);

    public void OnValuesChecked(DateTimeOffset now) => Change(saved => saved with { Values = now.ToUnixTimeMilliseconds(), NextKey = "" });

    public void OnValuesCheckedBelow(byte[] key) =>
        Change(saved => saved with { NextKey = Convert.ToHexString(key, 0, Math.Min(key.Length, MaxKeyBytes)) });

    public void OnStateChecked(DateTimeOffset now) => Change(saved => saved with { State = now.ToUnixTimeMilliseconds() });

    /// <summary>Writes the file if anything has changed. Only one thread may call this.</summary>
    public void Save(DateTimeOffset now)
    {
        var current = Begin(now);
        if (root is null || current == _saved) return;
        var text = string.Create(CultureInfo.InvariantCulture, $"{current.Values} {current.State} {current.NextKey}\n");
        if (HintFile.TryWrite(files, Path.Combine(root, Name), text, isDurable: false)) _saved = current;
    }

    /// <summary>A time in the future means that the clock was wrong, so the check is due.</summary>
    private static TimeSpan GetAge(long? then, DateTimeOffset now) =>
        now.ToUnixTimeMilliseconds() - then!.Value is var age and >= 0 && age < s_longAgo.TotalMilliseconds
            ? TimeSpan.FromMilliseconds(age)
            : s_longAgo;

    /// <summary>If a power loss has damaged the file, both checks are due.</summary>
    private static Saved Parse(string? text) =>
        text is null ? new(null, null, "")
        : text.TrimEnd('\n').Split(' ') is [var first, var second, var key] && key.Length % 2 == 0 && key.All(char.IsAsciiHexDigit)
            && long.TryParse(first, out var values) && long.TryParse(second, out var state) ? new(values, state, key)
        : new(0, 0, "");

    /// <summary>Without a file, the intervals begin now.</summary>
    private Saved Begin(DateTimeOffset now) => Change(saved =>
        saved with { Values = saved.Values ?? now.ToUnixTimeMilliseconds(), State = saved.State ?? now.ToUnixTimeMilliseconds() });

    private Saved Change(Func<Saved, Saved> change)
    {
        lock (_gate) return _current = change(_current);
    }

    private sealed record Saved(long? Values, long? State, string NextKey);
}
