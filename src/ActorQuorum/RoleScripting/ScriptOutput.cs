using System.Text;

namespace ActorQuorum.RoleScripting;

/// <summary>
/// Writes a script's output to the log. Long lines are truncated, and lines over the rate limit are counted and dropped, so a
/// script cannot exhaust memory or flood the log.
/// </summary>
internal sealed class ScriptOutput(Action<string> write, TimeProvider time)
{
    /// <summary>The maximum number of bytes logged per line.</summary>
    public const int MaxLineBytes = 1000;

    /// <summary>The number of lines that can be logged before the rate limit applies.</summary>
    public const int BurstLines = 100;

    public const int LinesPerSecond = 20;

    private readonly byte[] _line = new byte[MaxLineBytes];
    private int _lineBytes;
    private long _truncatedBytes;
    private double _tokens = BurstLines;
    private long _refilledAt = time.GetTimestamp();
    private long _droppedLines;

    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (bytes.IndexOf((byte)'\n') is >= 0 and var end)
        {
            Append(bytes[..end]);
            EndLine();
            bytes = bytes[(end + 1)..];
        }

        Append(bytes);
    }

    /// <summary>Writes the last line after the output has ended.</summary>
    public void End()
    {
        if (_lineBytes > 0) EndLine();
        ReportDroppedLines();
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        var kept = Math.Min(bytes.Length, MaxLineBytes - _lineBytes);
        bytes[..kept].CopyTo(_line.AsSpan(_lineBytes));
        _lineBytes += kept;
        _truncatedBytes += bytes.Length - kept;
    }

    private void EndLine()
    {
        if (IsAllowed())
        {
            ReportDroppedLines();
            write(Sanitize(_line.AsSpan(0, _lineBytes)) + (_truncatedBytes > 0 ? $" … ({_truncatedBytes} more bytes)" : ""));
        }
        else
        {
            _droppedLines++;
        }

        (_lineBytes, _truncatedBytes) = (0, 0);
    }

    private bool IsAllowed()
    {
        var now = time.GetTimestamp();
        _tokens = Math.Min(BurstLines, _tokens + (time.GetElapsedTime(_refilledAt, now).TotalSeconds * LinesPerSecond));
        _refilledAt = now;
        if (_tokens < 1) return false;
        _tokens--;
        return true;
    }

    private void ReportDroppedLines()
    {
        if (_droppedLines > 0)
            write($"… ({_droppedLines} lines omitted: the script is printing more than {LinesPerSecond} lines per second)");
        _droppedLines = 0;
    }

    /// <summary>Decodes a line as UTF-8, and replaces control characters, so that a terminal does not interpret them.</summary>
    private static string Sanitize(ReadOnlySpan<byte> line)
    {
        var text = Encoding.UTF8.GetString(line).TrimEnd('\r').Replace('\t', ' ');
        return string.Concat(text.Select(c => char.IsControl(c) ? '\ufffd' : c));
    }
}
