"""Virtual time: the event loop and the clocks of the simulated world.

A simulation is fast because its ``loop`` jumps to the next timer, and repeatable because timers of
one instant fire in a fixed order. Start there. ``guard`` refuses real clocks, sockets and threads,
which would break that, and ``trace`` folds a run into the digest by which repetitions are compared.
"""
