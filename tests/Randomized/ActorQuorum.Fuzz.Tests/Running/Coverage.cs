using System.Runtime.InteropServices;
using SharpFuzz.Common;

namespace ActorQuorum.Fuzz.Tests.Running;

/// <summary>
/// Detects whether an input reached new code. SharpFuzz instruments the assemblies to count each branch in a shared table.
/// </summary>
internal sealed unsafe class Coverage
{
    private const int TableBytes = 1 << 16;
    private readonly ulong* _table = (ulong*)NativeMemory.AllocZeroed(TableBytes);

    /// <summary>
    /// The bitwise OR of each branch's hit counts so far. A known branch is treated as new if it runs much more often than before.
    /// </summary>
    private readonly ulong[] _seen = new ulong[TableBytes / sizeof(ulong)];

    /// <summary>Prepares the table. Must be called before any decoder runs.</summary>
    public Coverage() => Trace.SharedMem = (byte*)_table;

    public int Branches => MemoryMarshal.AsBytes<ulong>(_seen).ToArray().Count(counts => counts != 0);

    /// <summary>Clears the coverage accumulated over all inputs.</summary>
    public void Restart() => Array.Clear(_seen);

    /// <summary>Clears the hit counts of the last input.</summary>
    public void Clear()
    {
        new Span<ulong>(_table, _seen.Length).Clear();
        Trace.PrevLocation = 0;
    }

    /// <summary>Returns whether the last input reached a branch that no input has reached before.</summary>
    public bool HasNew()
    {
        var isNew = false;
        for (var i = 0; i < _seen.Length; i++)
        {
            if ((_table[i] & ~_seen[i]) == 0) continue;
            _seen[i] |= _table[i];
            isNew = true;
        }

        return isNew;
    }
}
